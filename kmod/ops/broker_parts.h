/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The per-broker state of the layers above broker/. struct kbr_broker only has pointers to these parts, so that broker/
 * does not depend on their definitions.
 */
#ifndef _KBR_OPS_BROKER_PARTS_H
#define _KBR_OPS_BROKER_PARTS_H

struct kbr_broker;

/**
 * kbr_broker_parts_alloc() - allocate and initialize the parts of a new broker
 *
 * The broker's last reference frees them, also after an error. Return: 0; -ENOMEM.
 */
int kbr_broker_parts_alloc(struct kbr_broker *broker);

#endif /* _KBR_OPS_BROKER_PARTS_H */
