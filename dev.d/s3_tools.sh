#!/bin/bash
# MinIO, s5cmd and rclone in .deps/conda/s3, and boto3 and webdataset (without PyTorch) in .deps/s3, for the end-to-end
# cases. Does nothing when they are there.
set -euo pipefail
cd "$(dirname "$0")/.."
dev.d/conda.sh s3 minio-server s5cmd rclone >/dev/null

home=$PWD/.deps/s3
requirements=('boto3==1.*' 'webdataset==1.*')
if [ "$(cat "$home/ready" 2>/dev/null)" = "${requirements[*]}" ]; then exit; fi
rm -rf "$home"
python3 -m venv "$home"
"$home/bin/pip" install --quiet --disable-pip-version-check --no-compile "${requirements[@]}"
echo "${requirements[*]}" >"$home/ready"
