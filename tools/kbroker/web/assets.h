/* SPDX-License-Identifier: GPL-2.0-or-later */
#ifndef KB_WEB_ASSETS_H
#define KB_WEB_ASSETS_H

#include <stddef.h>

/**
 * struct kb_web_asset - a file of the web page
 * @url: the path under which it is served
 * @type: its media type
 * @text: its contents, without a final NUL
 * @len: bytes of @text
 */
struct kb_web_asset {
	const char *url, *type, *text;
	size_t len;
};

const struct kb_web_asset *kb_web_asset_find(const char *url);

#endif
