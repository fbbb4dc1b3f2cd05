/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The devices' major number, for the library and the command. */
#ifndef _KBL_DEVICE_MAJOR_H
#define _KBL_DEVICE_MAJOR_H

/** kbl_device_major() - the major number of the devices; 0 if /proc/devices does not have it */
unsigned int kbl_device_major(void);

#endif /* _KBL_DEVICE_MAJOR_H */
