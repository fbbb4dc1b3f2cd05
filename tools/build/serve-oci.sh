# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced after serve-package.sh by the scripts that write an OCI archive.

name=localhost/kbroker-serve:latest
# Podman ignores the health check of an image that has the media types of OCI.
types=application/vnd.docker

begin_archive()
{
	image=$work/image blobs=$work/image/blobs/sha256
	mkdir -p "$blobs"
}

digest() { sha256sum | cut -d ' ' -f 1; }

# add_blob: stores its input, and prints the digest
add_blob()
{
	local sum

	sum=$(tee "$work/blob" | digest)
	mv "$work/blob" "$blobs/$sum"
	echo "$sum"
}

# descriptor TYPE DIGEST: its members
descriptor()
{
	printf '"mediaType": "%s", "digest": "sha256:%s", "size": %d' "$types.$1" "$2" \
		"$(stat -c %s "$blobs/$2")"
}

# end_archive TYPE DIGEST SUFFIX: gives that blob the image's name, and packs all. The input is
# manifest.json, which Docker's classic image store reads instead of the index.
end_archive()
{
	cat >"$image/manifest.json"
	cat >"$image/index.json" <<END
{
  "schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json",
  "manifests": [{
    $(descriptor "$1" "$2"),
    "annotations": {
      "io.containerd.image.name": "$name", "org.opencontainers.image.ref.name": "$name"
    }
  }]
}
END
	echo '{"imageLayoutVersion": "1.0.0"}' >"$image/oci-layout"
	plain_tar -C "$image" -cf "$work/packed" oci-layout index.json manifest.json blobs
	end_package "$work/packed" kbroker-serve- "$3"
}
