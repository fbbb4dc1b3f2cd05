#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# embed.sh FILE...: print a C header with these files, as what the web server sends
set -eu

url_of()
{
	case $1 in
	*/index.html) echo / ;;
	*) echo "/${1##*/}" ;;
	esac
}

type_of()
{
	case $1 in
	*.html) echo "text/html; charset=utf-8" ;;
	*.css) echo "text/css; charset=utf-8" ;;
	*.js) echo "text/javascript; charset=utf-8" ;;
	*.svg) echo "image/svg+xml" ;;
	*.json) echo "application/json" ;;
	*) echo "text/plain; charset=utf-8" ;;
	esac
}

name_of() { basename "$1" | tr -c 'a-z\n' _; }

echo "/* made from tools/kbroker/web/assets */"
for file; do
	echo "static const char kb_web_$(name_of "$file")[] ="
	sed -e 's/\\/\\\\/g' -e 's/"/\\"/g' -e 's/^/	"/' -e 's/$/\\n"/' "$file"
	echo ";"
done
echo "static const struct { const char *url, *type, *text; size_t len; } kb_web_files[] = {"
for file; do
	name=kb_web_$(name_of "$file")
	echo "	{ \"$(url_of "$file")\", \"$(type_of "$file")\", $name, sizeof($name) - 1 },"
done
echo "};"
