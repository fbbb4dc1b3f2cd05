/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Messages for the errors of the library and the devices. */
#ifndef _KBROKER_ERROR_H
#define _KBROKER_ERROR_H

#ifdef __cplusplus
extern "C" {
#endif

/**
 * kbroker_strerror() - strerror() for an error of the library or of a device
 * @error: errno, of either sign
 *
 * Where strerror() would mislead, the text says what the broker means. For EPERM it names the device access rule that a
 * container or a service lacks.
 *
 * Each function that opens a device fails with -ENOPKG if the loaded module is older than
 * version 0.7.0.
 *
 * Return: a text that is valid until the thread calls this function or strerror() again.
 */
const char *kbroker_strerror(int error);

/**
 * kbroker_perhaps_stored() - can a write or a commit take effect although it has failed?
 * @error: its errno, of either sign
 *
 * This goes by the errno alone. &struct kbroker_delivery has the answer for one record, and can
 * often rule out what the errno leaves open.
 *
 * Return: 1 if the records are perhaps stored; 0 if they are not stored.
 */
int kbroker_perhaps_stored(int error);

#ifdef __cplusplus
}
#endif

#endif /* _KBROKER_ERROR_H */
