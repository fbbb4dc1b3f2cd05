# SPDX-License-Identifier: GPL-2.0-only
# Flink's configuration file
parallelism.default: 1
execution.checkpointing.interval: 500 ms
execution.checkpointing.externalized-checkpoint-retention: RETAIN_ON_CANCELLATION
execution.checkpointing.dir: file://@DIR@/checkpoints
@RECOVERY@
