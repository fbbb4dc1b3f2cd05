/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Replacement for the kernel header: minimum and maximum. */
#ifndef _KBR_COMPAT_MINMAX_H
#define _KBR_COMPAT_MINMAX_H

#define min_t(type, a, b) (__extension__ ({	\
	type _min_a = (a), _min_b = (b);	\
	_min_a < _min_b ? _min_a : _min_b; }))
#define max_t(type, a, b) (__extension__ ({	\
	type _max_a = (a), _max_b = (b);	\
	_max_a > _max_b ? _max_a : _max_b; }))

#define min(a, b) min_t(__typeof__(a), a, b)
#define max(a, b) (__extension__ ({		\
	__typeof__(a) _max_a = (a);		\
	__typeof__(b) _max_b = (b);		\
	_max_a > _max_b ? _max_a : _max_b; }))

#endif /* _KBR_COMPAT_MINMAX_H */
