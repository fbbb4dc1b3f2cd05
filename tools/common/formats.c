// SPDX-License-Identifier: GPL-2.0-or-later
/* Other formats of certificates and keys; see formats.h. */
#include <string.h>

#include "formats.h"

/* Identify a DER file by the first element of its outer SEQUENCE. */
static const char *explain_der(const unsigned char *data, size_t size, bool key)
{
	size_t at = 2 + (data[1] & 0x80 ? data[1] & 0x7f : 0);

	if (at + 3 > size)
		return "";
	/* PKCS#12 starts with the INTEGER 3, its version. */
	if (!memcmp(data + at, "\x02\x01\x03", 3))
		return ": it is PKCS#12, which 'openssl pkcs12 -nodes -in FILE' converts";
	/* PKCS#7 starts with the OID of its content type. */
	if (data[at] == 0x06)
		return ": it is PKCS#7, which 'openssl pkcs7 -inform DER -print_certs -in FILE' converts";
	return key ? ": it is DER, which 'openssl pkey -inform DER -in FILE' converts" :
		     ": it is DER, which 'openssl x509 -inform DER -in FILE' converts";
}

static const char *explain_text(const char *text, bool key)
{
	bool has_certificate = strstr(text, "BEGIN CERTIFICATE-"), has_key = strstr(text, "PRIVATE KEY-");

	if (strstr(text, "BEGIN OPENSSH") || !strncmp(text, "PuTTY", 5))
		return ": it is an SSH key";
	if (key ? has_key : has_certificate)
		return ": the text between BEGIN and END is corrupt or incomplete";
	if (strstr(text, "BEGIN PKCS7"))
		return ": it is PKCS#7, which 'openssl pkcs7 -print_certs -in FILE' converts";
	if (strstr(text, "BEGIN TRUSTED CERTIFICATE"))
		return ": it is OpenSSL's trusted form, which 'openssl x509 -in FILE' converts";
	if (strstr(text, "CERTIFICATE REQUEST-"))
		return
		       ": it is a certificate signing request, for which a CA must first issue the certificate";
	if (strstr(text, "PUBLIC KEY-"))
		return ": it is a public key";
	if (has_key)
		return ": it has only a private key";
	return has_certificate ? ": it has only certificates; also specify the key file" : "";
}

#define JKS_HINT \
	": it is a Java keystore (JKS), which 'keytool -importkeystore -srckeystore FILE -destkeystore new.p12 -deststoretype PKCS12' and 'openssl pkcs12 -nodes -in new.p12' convert"

const char *kt_format_explain(const unsigned char *data, size_t size, bool key)
{
	if (!size)
		return ": it is empty";
	if (size < 4)
		return "";
	if (!memcmp(data, "\xfe\xed\xfe\xed", 4) || !memcmp(data, "\xce\xce\xce\xce", 4))
		return JKS_HINT;
	if (data[0] == 0x30 && (data[1] & 0x80 || data[1] == size - 2))
		return explain_der(data, size, key);
	if (!data[0] != !data[1] && !data[2] != !data[3])
		return ": it looks like UTF-16; save it as UTF-8";
	return explain_text((const char *)data, key);
}
