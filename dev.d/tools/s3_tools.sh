#!/bin/bash
# MinIO, s5cmd and rclone in .deps/conda/s3, and Python clients (without PyTorch) in .deps/s3, for the end-to-end
# cases. Does nothing when they are there.
#   s3_tools.sh clients    also AWS CLI v2, s3fs, pyarrow, DuckDB and the JavaScript SDK in .deps/conda/s3-clients
set -euo pipefail
cd "$(dirname "$0")/../.."
dev.d/tools/conda.sh s3 minio-server s5cmd rclone >/dev/null

if [ "${1:-}" = clients ]; then
  programs=$(dev.d/tools/conda.sh s3-clients python=3.12 pip 'awscli=2.*' s3fs pyarrow nodejs)
  if [ ! -e "$programs/../ready" ]; then
    # DuckDB checks the signature of this copy of its extension. conda-forge's build has none.
    "$programs/python" -m pip install --quiet --root-user-action ignore duckdb==1.5.5 duckdb-extension-httpfs==1.5.5
    PATH=$programs:$PATH npm install --silent --prefix "$programs/.." \
      @aws-sdk/client-s3@3 @aws-sdk/lib-storage@3 @aws-sdk/s3-request-presigner@3
    touch "$programs/../ready"
  fi
fi

home=$PWD/.deps/s3
requirements=('boto3==1.*' 'webdataset==1.*' 'obstore==0.12.*' 's3torchconnectorclient==1.*' 'zarr==3.*')
if [ "$(cat "$home/ready" 2>/dev/null)" = "${requirements[*]}" ]; then exit; fi
rm -rf "$home"
python3 -m venv "$home"
"$home/bin/pip" install --quiet --disable-pip-version-check --no-compile "${requirements[@]}"
echo "${requirements[*]}" >"$home/ready"
