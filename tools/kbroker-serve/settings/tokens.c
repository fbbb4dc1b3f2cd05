// SPDX-License-Identifier: GPL-2.0-or-later
/* The configs of OAUTHBEARER; see tokens.h. */
#include <errno.h>
#include <string.h>

#include "common/text.h"
#include "kbroker.h"
#include "kbroker-serve/base/control.h"
#include "kbroker-serve/files/copies.h"
#include "kernel/configs.h"
#include "tokens.h"

#define URL	"sasl.oauthbearer.jwks.endpoint.url"
#define CA_FILE	"sasl.oauthbearer.jwks.endpoint.ca.file"

/* The rest of @text if it begins with @start, else NULL */
static const char *after(const char *text, const char *start)
{
	return strncasecmp(text, start, strlen(start)) ? NULL : text + strlen(start);
}

int ks_tokens_queue_config(const char *text)
{
	const char *keys = after(text, URL "=file://") ?: after(text, URL "=file:");
	const char *path = keys ?: after(text, CA_FILE "=") ?: "", *inside = "";

	if (*path && ks_copies_add(keys ? kt_text_unescape(kb_strdup(keys)) : path, false, &inside))
		return KB_REFUSED;
	ks_control_set("config", "%.*s%s", (int)(strlen(text) - strlen(path)), text, inside);
	return KB_OK;
}

int ks_tokens_check_reach(bool outbound)
{
	const char *url = after(kb_config_given(URL) ?: "", URL "=") ?: "";
	const char *host = after(url, "https://");
	const char *port = host ? after(host, "localhost") ?: after(host, "127.0.0.1") : NULL;

	if (host && !outbound)
		return kb_fail(EINVAL, "add --outbound", "the broker cannot reach %s", url);
	if (port && strchr(":/", *port))
		return kb_fail(EINVAL, "use host.internal for the host's loopback",
			       "the broker cannot reach %s", url);
	return KB_OK;
}
