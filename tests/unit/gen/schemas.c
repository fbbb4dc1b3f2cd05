// SPDX-License-Identifier: GPL-2.0-only
/*
 * Prints the schemas of all requests and responses that Kafka has, too: a line "KEY VERSION
 * request|response FIELDS" each. tests/compat/kafka compares them with Kafka's own.
 */
#include <stdio.h>

#include "codec/proto/proto.h"
#include "tests/lib/proto_responses.h"

static const char *const types[] = {
	[KBR_FIELD_BOOL] = "BOOLEAN", [KBR_FIELD_S8] = "INT8", [KBR_FIELD_S16] = "INT16",
	[KBR_FIELD_S32] = "INT32", [KBR_FIELD_S64] = "INT64", [KBR_FIELD_F64] = "FLOAT64",
	[KBR_FIELD_UUID] = "UUID",
	[KBR_FIELD_STRING] = "STRING", [KBR_FIELD_BYTES] = "BYTES",
};

static void print_fields(const struct kbr_field *fields, int version)
{
	const struct kbr_field *field;

	printf("{");
	for (field = fields; field->type != KBR_FIELD_END; field++) {
		bool array = field->type == KBR_FIELD_ARRAY;

		if (version < field->min || version > field->max)
			continue;
		printf(array ? "[" : "");
		if (field->fields)
			print_fields(field->fields, version);
		else
			printf("%s", types[array ? field->type_of : field->type]);
		printf(array ? "]" : "");
		printf("%s;", field->nullable && version >= field->null_min ? "?" : "");
	}
	printf("}");
}

int main(void)
{
	unsigned int i;
	int version;

	for (i = 0; i < kbr_apis_count && kbr_apis[i].key < KBR_API_PRIVATE; i++) {
		for (version = kbr_apis[i].serve_min; version <= kbr_apis[i].max; version++) {
			printf("%d %d request ", kbr_apis[i].key, version);
			print_fields(kbr_apis[i].request, version);
			printf("\n%d %d response ", kbr_apis[i].key, version);
			print_fields(kbr_response_schema(&kbr_apis[i]), version);
			printf("\n");
		}
	}
	return 0;
}
