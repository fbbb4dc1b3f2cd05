// SPDX-License-Identifier: GPL-2.0-only
/* Loading libmicrohttpd; see library.h. */
#include "web_config.h"
#ifdef KB_HAVE_MICROHTTPD
#include "loader.h"
#include "web/library.h"

#define CALL(name) { #name, offsetof(struct kb_web_library, name) }

static const struct kb_library_call calls[] = {
	CALL(MHD_start_daemon),
	CALL(MHD_stop_daemon),
	CALL(MHD_create_response_from_buffer),
	CALL(MHD_create_response_from_callback),
	CALL(MHD_add_response_header),
	CALL(MHD_queue_response),
	CALL(MHD_destroy_response),
	CALL(MHD_lookup_connection_value),
	CALL(MHD_get_connection_info),
	{ 0 }
};

int kb_web_library_load(struct kb_web_library *library)
{
	static const struct kb_library microhttpd = {
		.files = { "libmicrohttpd.so.12" },
		.need = "the web page needs libmicrohttpd",
		.hint = "'apt install libmicrohttpd12' installs it",
		.calls = calls,
	};

	return kb_library_load(&microhttpd, library);
}
#endif
