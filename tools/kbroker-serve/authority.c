// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The daemon's certificate authority, for daemons.c. Its calls go to the GnuTLS that
 * kt_conn_use_tls() has loaded, and to the libraries that came with that.
 */
#include <gnutls/abstract.h>
#include <gnutls/crypto.h>
#include <gnutls/x509.h>
#include <nettle/bignum.h>
#include <nettle/ecc-curve.h>
#include <nettle/ecc.h>

#include "common/connection.h"

#define LOADED(name)	((typeof(name) *)kt_gnutls_symbol(#name))

#define __gmpz_clears LOADED(__gmpz_clears)
#define __gmpz_inits LOADED(__gmpz_inits)
#define gnutls_hmac_fast LOADED(gnutls_hmac_fast)
#define gnutls_privkey_deinit LOADED(gnutls_privkey_deinit)
#define gnutls_privkey_import_x509 LOADED(gnutls_privkey_import_x509)
#define gnutls_privkey_init LOADED(gnutls_privkey_init)
#define gnutls_rnd LOADED(gnutls_rnd)
#define gnutls_x509_crt_deinit LOADED(gnutls_x509_crt_deinit)
#define gnutls_x509_crt_export2 LOADED(gnutls_x509_crt_export2)
#define gnutls_x509_crt_get_key_id LOADED(gnutls_x509_crt_get_key_id)
#define gnutls_x509_crt_init LOADED(gnutls_x509_crt_init)
#define gnutls_x509_crt_privkey_sign LOADED(gnutls_x509_crt_privkey_sign)
#define gnutls_x509_crt_set_activation_time LOADED(gnutls_x509_crt_set_activation_time)
#define gnutls_x509_crt_set_authority_key_id LOADED(gnutls_x509_crt_set_authority_key_id)
#define gnutls_x509_crt_set_basic_constraints LOADED(gnutls_x509_crt_set_basic_constraints)
#define gnutls_x509_crt_set_dn_by_oid LOADED(gnutls_x509_crt_set_dn_by_oid)
#define gnutls_x509_crt_set_expiration_time LOADED(gnutls_x509_crt_set_expiration_time)
#define gnutls_x509_crt_set_key LOADED(gnutls_x509_crt_set_key)
#define gnutls_x509_crt_set_key_purpose_oid LOADED(gnutls_x509_crt_set_key_purpose_oid)
#define gnutls_x509_crt_set_key_usage LOADED(gnutls_x509_crt_set_key_usage)
#define gnutls_x509_crt_set_serial LOADED(gnutls_x509_crt_set_serial)
#define gnutls_x509_crt_set_subject_alt_name LOADED(gnutls_x509_crt_set_subject_alt_name)
#define gnutls_x509_crt_set_subject_key_id LOADED(gnutls_x509_crt_set_subject_key_id)
#define gnutls_x509_crt_set_version LOADED(gnutls_x509_crt_set_version)
#define gnutls_x509_privkey_deinit LOADED(gnutls_x509_privkey_deinit)
#define gnutls_x509_privkey_export2_pkcs8 LOADED(gnutls_x509_privkey_export2_pkcs8)
#define gnutls_x509_privkey_generate LOADED(gnutls_x509_privkey_generate)
#define gnutls_x509_privkey_import_ecc_raw LOADED(gnutls_x509_privkey_import_ecc_raw)
#define gnutls_x509_privkey_init LOADED(gnutls_x509_privkey_init)
#define nettle_ecc_point_clear LOADED(nettle_ecc_point_clear)
#define nettle_ecc_point_get LOADED(nettle_ecc_point_get)
#define nettle_ecc_point_init LOADED(nettle_ecc_point_init)
#define nettle_ecc_point_mul_g LOADED(nettle_ecc_point_mul_g)
#define nettle_ecc_scalar_clear LOADED(nettle_ecc_scalar_clear)
#define nettle_ecc_scalar_init LOADED(nettle_ecc_scalar_init)
#define nettle_ecc_scalar_set LOADED(nettle_ecc_scalar_set)
#define nettle_get_secp_256r1 LOADED(nettle_get_secp_256r1)
#define nettle_mpz_get_str_256 LOADED(nettle_mpz_get_str_256)
#define nettle_mpz_set_str_256_u LOADED(nettle_mpz_set_str_256_u)

#include "kbrokerd/net/authority.c"
