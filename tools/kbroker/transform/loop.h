/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The loop of "kbroker transform": collect a batch, pass it through the command, and commit. */
#ifndef KBROKER_TOOL_TRANSFORM_LOOP_H
#define KBROKER_TOOL_TRANSFORM_LOOP_H

#include "transform/circuit.h"

/* Opens @circuit, works until the transform ends, and closes it. Returns the exit status. */
int kb_transform_run(struct kb_circuit *circuit);

#endif /* KBROKER_TOOL_TRANSFORM_LOOP_H */
