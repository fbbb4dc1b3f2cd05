// SPDX-License-Identifier: GPL-2.0-only
/* Loading libmicrohttpd; see library.h. */
#include "web_config.h"
#ifdef KB_HAVE_MICROHTTPD
#include <dlfcn.h>
#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "kbroker.h"
#include "web/library.h"

/* Debian 12 and 13 have this one. */
#define LIBRARY "libmicrohttpd.so.12"

#define CALL(name) { #name, offsetof(struct kb_web_library, name) }

static const struct {
	const char *name;
	size_t at;
} calls[] = {
	CALL(MHD_start_daemon),
	CALL(MHD_stop_daemon),
	CALL(MHD_create_response_from_buffer),
	CALL(MHD_create_response_from_callback),
	CALL(MHD_add_response_header),
	CALL(MHD_queue_response),
	CALL(MHD_destroy_response),
	CALL(MHD_lookup_connection_value),
	CALL(MHD_get_connection_info),
};

int kb_web_library_load(struct kb_web_library *library)
{
	void *handle = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL), *call;
	size_t i;

	if (!handle)
		return kb_fail(ENOENT, "'apt install libmicrohttpd12' installs it",
			       "the web page needs libmicrohttpd: %s", dlerror());
	for (i = 0; i < ARRAY_SIZE(calls); i++) {
		call = dlsym(handle, calls[i].name);
		if (!call)
			return kb_fail(ENOSYS, "install a newer version", "%s has no %s()", LIBRARY, calls[i].name);
		memcpy((char *)library + calls[i].at, &call, sizeof(call));
	}
	return KB_OK;
}
#endif
