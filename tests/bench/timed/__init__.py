# SPDX-License-Identifier: GPL-2.0-only
"""What the benchmarks in serve/ and seconds/ share. It imports from neither of them."""
