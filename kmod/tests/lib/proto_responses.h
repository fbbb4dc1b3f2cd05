/* SPDX-License-Identifier: GPL-2.0-only */
/* The schemas of all responses, for tests in the kernel and in user space. */
#ifndef _KBR_TESTS_LIB_PROTO_RESPONSES_H
#define _KBR_TESTS_LIB_PROTO_RESPONSES_H

#include "codec/proto/proto.h"

/** kbr_response_schema() - the fields of a response of @api, even if @api->response is NULL */
const struct kbr_field *kbr_response_schema(const struct kbr_api *api);

#endif /* _KBR_TESTS_LIB_PROTO_RESPONSES_H */
