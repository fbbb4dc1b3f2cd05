// SPDX-License-Identifier: GPL-2.0-or-later
/* The files of the web page, which are compiled into the command. */
#include <string.h>

#include "kbroker.h"
#include "web/assets.h"

static const unsigned char index_html[] = {
#embed "assets/index.html"
};

static const unsigned char style_css[] = {
#embed "assets/style.css"
};

static const unsigned char script_js[] = {
#embed "assets/script.js"
};

static const unsigned char browse_js[] = {
#embed "assets/browse.js"
};

static const unsigned char commands_js[] = {
#embed "assets/commands.js"
};

static const unsigned char record_js[] = {
#embed "assets/record.js"
};

static const unsigned char icon_svg[] = {
#embed "assets/icon.svg"
};

static const unsigned char grafana_json[] = {
#embed "assets/grafana.json"
};

static const unsigned char alerts_yml[] = {
#embed "assets/alerts.yml"
};

#define ASSET(url, type, bytes) { url, type, (const char *)(bytes), sizeof(bytes) }

static const struct kb_web_asset assets[] = {
	ASSET("/", "text/html; charset=utf-8", index_html),
	ASSET("/style.css", "text/css; charset=utf-8", style_css),
	ASSET("/script.js", "text/javascript; charset=utf-8", script_js),
	ASSET("/browse.js", "text/javascript; charset=utf-8", browse_js),
	ASSET("/commands.js", "text/javascript; charset=utf-8", commands_js),
	ASSET("/record.js", "text/javascript; charset=utf-8", record_js),
	ASSET("/icon.svg", "image/svg+xml", icon_svg),
	ASSET("/grafana.json", "application/json", grafana_json),
	ASSET("/alerts.yml", "text/plain; charset=utf-8", alerts_yml),
};

const struct kb_web_asset *kb_web_asset_find(const char *url)
{
	for (size_t i = 0; i < ARRAY_SIZE(assets); i++)
		if (!strcmp(url, assets[i].url))
			return &assets[i];
	return NULL;
}
