"""Writers take turns at adding 1 to a chunk of a zarr array: `zarr_turns.py BUCKET UPDATES ACCESS SECRET ENDPOINT...`.

It prints the value that the last writer reads in the end. It needs the Python of dev.d/tools/s3_tools.sh."""

import os
import sys

import obstore.store
import zarr


def main(bucket, updates, access, secret, *endpoints):
    stores = [zarr.storage.ObjectStore(obstore.store.S3Store(
        bucket, prefix="array", endpoint=endpoint, region="us-east-1", access_key_id=access, secret_access_key=secret,
        client_options={"allow_http": True})) for endpoint in endpoints]
    zarr.create_array(stores[0], shape=(64,), chunks=(64,), dtype="int32", config={"write_empty_chunks": True})[:] = 0
    arrays = [zarr.open_array(store, mode="r+") for store in stores]
    for update in range(int(updates)):
        array = arrays[update % len(arrays)]
        array[0] += 1
        value = array[0]
    print(value, flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
    # Skip the interpreter's shutdown. The process aborts if one of obstore's threads takes the GIL during it.
    os._exit(0)
