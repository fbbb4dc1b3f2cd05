/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The offsets that a history is known to lack. Each loss has a mark of its own in the place,
 * because a verify does not write the ledger.
 *
 * Functions that return an int return 0 or an error of the store.
 */
#ifndef KBROKER_TOOL_BACKUP_LEDGER_LOSSES_H
#define KBROKER_TOOL_BACKUP_LEDGER_LOSSES_H

#include "backup/ledger/ledger.h"
#include "cli/json.h"

#define KB_HINT_LOSSES	"if these records are permanently lost, run 'kbroker backup acknowledge'"

/* A loss only moves to a later state. */
enum kb_loss_state {
	KB_LOSS_NONE,
	KB_LOSS_OPEN,
	KB_LOSS_NEW,	/* it is open, and this command has found it */
	KB_LOSS_ACKNOWLEDGED,
};

/** struct kb_loss - the offsets from @first up to @end in partition @index of the topic @id */
struct kb_loss {
	uint8_t id[16];
	int32_t index;
	int64_t first;
	int64_t end;
};

/**
 * struct kb_losses - the losses of a history, for one thread at a time; zero it to start
 * @ledger: the history
 * @states: a JSON object that maps the name of each loss to its state
 * @backup: the backup from which lost objects are rebuilt; only healing needs it
 */
struct kb_losses {
	const struct kb_ledger *ledger;
	json_t *states;
	const struct kb_manifest *backup;
};

struct kb_loss kb_loss_of(const struct kb_extent *extent, int64_t first, int64_t end);

/** kb_losses_load() - add the marks of the place to @losses; free it also after a failure */
int kb_losses_load(struct kb_losses *losses, const struct kb_ledger *ledger);
void kb_losses_free(struct kb_losses *losses);
enum kb_loss_state kb_losses_state(const struct kb_losses *losses, struct kb_loss loss);
/** kb_losses_count() - the number of losses in @state; new ones count as open, too */
size_t kb_losses_count(const struct kb_losses *losses, enum kb_loss_state state);
/** kb_losses_end() - the end of a partition's last unacknowledged loss, or 0 */
int64_t kb_losses_end(const struct kb_losses *losses, const void *id, int32_t index);
/** kb_losses_overlap() - does @backup cover any offset of an unacknowledged loss? */
bool kb_losses_overlap(const struct kb_losses *losses, const struct kb_manifest *backup);

/** kb_losses_add() - record @loss as a new one, unless it was acknowledged */
int kb_losses_add(struct kb_losses *losses, struct kb_loss loss);
int kb_losses_acknowledge(struct kb_losses *losses);

enum kb_review {
	KB_REVIEW_OPEN,	/* read the objects of open losses */
	KB_REVIEW_ALL,	/* read the objects of acknowledged losses, too */
	KB_REVIEW_HEAL,	/* take the objects of open losses from the backups; needs to write */
};

/** kb_losses_review() - remove the losses whose records are back, and expired acknowledged ones */
int kb_losses_review(struct kb_losses *losses, enum kb_review how);

/** kb_losses_warn() - name the unacknowledged losses */
void kb_losses_warn(const struct kb_losses *losses);
/** kb_losses_publish() - tell "kbroker top" on this machine whether any are unacknowledged */
void kb_losses_publish(const struct kb_losses *losses);
/** kb_losses_print() - write all losses into the open object @js, or without it as fields */
void kb_losses_print(const struct kb_losses *losses, struct kb_json *js);

#endif /* KBROKER_TOOL_BACKUP_LEDGER_LOSSES_H */
