/* SPDX-License-Identifier: GPL-2.0-or-later */
/* libmicrohttpd, loaded when it is needed. */
#ifndef KBROKER_TOOL_WEB_LIBRARY_H
#define KBROKER_TOOL_WEB_LIBRARY_H

#include <microhttpd.h>

/** struct kb_web_library - its functions, by name */
struct kb_web_library {
	__typeof__(MHD_start_daemon) *MHD_start_daemon;
	__typeof__(MHD_stop_daemon) *MHD_stop_daemon;
	__typeof__(MHD_create_response_from_buffer) *MHD_create_response_from_buffer;
	__typeof__(MHD_create_response_from_callback) *MHD_create_response_from_callback;
	__typeof__(MHD_add_response_header) *MHD_add_response_header;
	__typeof__(MHD_queue_response) *MHD_queue_response;
	__typeof__(MHD_destroy_response) *MHD_destroy_response;
	__typeof__(MHD_lookup_connection_value) *MHD_lookup_connection_value;
	__typeof__(MHD_get_connection_info) *MHD_get_connection_info;
};

#endif /* KBROKER_TOOL_WEB_LIBRARY_H */
