// SPDX-License-Identifier: GPL-2.0-or-later
/* The commands in hints; see remedy.h. */
#include <inttypes.h>

#include "kbroker.h"
#include "transform/remedy.h"

char *kb_remedy_show(const struct kb_transform_options *options, int32_t partition, int64_t offset)
{
	if (options->servers)
		return kb_asprintf("'kcat -b %s -C -t %s -p %d -o %" PRId64 " -c 1'",
				   options->servers, options->input, partition, offset);
	return kb_asprintf("'kbroker consume %s -p %d -o %" PRId64 " -c 1'", options->input,
			   partition, offset);
}

char *kb_remedy_reset(const struct kb_transform_options *options, const char *partitions,
		      const char *to)
{
	if (options->servers)
		return kb_asprintf("'%s %s --group %s --topic %s:%s --reset-offsets %s --execute'",
				   "kafka-consumer-groups.sh --bootstrap-server", options->servers,
				   options->group, options->input, partitions, to);
	return kb_asprintf("'kbroker group reset-offsets %s --topic %s:%s %s'", options->group,
			   options->input, partitions, to);
}

char *kb_remedy_alter(const struct kb_transform_options *options, const char *topic,
		      const char *config, const char *value)
{
	if (options->servers)
		return kb_asprintf("'%s %s --topic %s --alter --add-config %s=%s'",
				   "kafka-configs.sh --bootstrap-server", options->servers, topic,
				   config, value);
	return kb_asprintf("'kbroker topic alter %s --config %s=%s'", topic, config, value);
}
