/* SPDX-License-Identifier: GPL-2.0-only */
/* KBR_HAVE_<PROBE> is 1 if probes/<probe>.c compiles for this kernel, and 0 if not; see README.rst. */
#ifndef _KBR_COMPAT_FEATURES_H
#define _KBR_COMPAT_FEATURES_H

#include <probes/results.inc>

#endif /* _KBR_COMPAT_FEATURES_H */
