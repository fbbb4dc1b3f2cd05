/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Internal additions to <kbroker/worker.h> for the kbroker command. */
#ifndef _KB_LIB_WORKER_H
#define _KB_LIB_WORKER_H

#include <kbroker/worker.h>

/** kbl_worker_return_ahead() - release the jobs that were read ahead, without counting their deliveries */
void kbl_worker_return_ahead(struct kbroker_worker *worker);

#endif /* _KB_LIB_WORKER_H */
