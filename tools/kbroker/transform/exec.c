// SPDX-License-Identifier: GPL-2.0-or-later
/* --bootstrap-server for the programs that do without librdkafka. */
#include "mirror/program.h"
#include "transform/circuit.h"

const struct kb_circuit_ops *kb_circuit_network(void)
{
	kb_mirror_program();
	return NULL;
}
