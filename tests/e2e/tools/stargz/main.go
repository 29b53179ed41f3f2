// Makes an eStargz layer, and reads single files of one from a registry, with stargz-snapshotter's
// own packages. It reads as the snapshotter does below its FUSE file system.
//
//	stargz convert TAR LAYER
//	stargz read HOST:PORT REFERENCE DIGEST FILE...   prints "SHA256 FILE" for each file
package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"

	"github.com/containerd/containerd/v2/core/remotes/docker"
	"github.com/containerd/containerd/v2/pkg/reference"
	"github.com/containerd/stargz-snapshotter/cache"
	"github.com/containerd/stargz-snapshotter/estargz"
	"github.com/containerd/stargz-snapshotter/fs/config"
	"github.com/containerd/stargz-snapshotter/fs/remote"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func convert(tarPath, layerPath string) {
	tar := must(os.Open(tarPath))
	size := must(tar.Stat()).Size()
	converted := must(estargz.Build(io.NewSectionReader(tar, 0, size), estargz.WithCompressionLevel(1)))
	layer := must(os.Create(layerPath))
	must(io.Copy(layer, converted))
	check(layer.Close())
	check(converted.Close())
}

type blobReader struct{ remote.Blob }

func (reader blobReader) ReadAt(buffer []byte, offset int64) (int, error) {
	return reader.Blob.ReadAt(buffer, offset)
}

// prefetch caches the middle of a file and then all of it. For a large file, the resolver then asks
// for the two missing ranges in one request.
func prefetch(blob remote.Blob, layer *estargz.Reader, name string) {
	first, found := layer.Lookup(name)
	if !found {
		log.Fatalf("the layer has no file %s", name)
	}
	last, _ := layer.ChunkEntryForOffset(name, first.Size-1)
	size := last.NextOffset() - first.Offset
	must(blob.ReadAt(make([]byte, 1), first.Offset+size/2))
	check(blob.Cache(first.Offset, size))
}

func read(host, image, layerDigest string, names []string) {
	// The only host, so that a failure cannot fall back to the registry.
	hosts := func(reference.Spec) ([]docker.RegistryHost, error) {
		client := &http.Client{Transport: &http.Transport{}}
		return []docker.RegistryHost{{Client: client, Scheme: "http", Host: host, Path: "/v2"}}, nil
	}
	descriptor := ocispec.Descriptor{Digest: must(digest.Parse(layerDigest))}
	blob := must(remote.NewResolver(config.BlobConfig{}, nil).Resolve(
		context.Background(), hosts, must(reference.Parse(image)), descriptor, cache.NewMemoryCache()))
	check(blob.Check())
	layer := must(estargz.Open(io.NewSectionReader(blobReader{blob}, 0, blob.Size())))
	for _, name := range names {
		prefetch(blob, layer, name)
		fmt.Printf("%x %s\n", sha256.Sum256(must(io.ReadAll(must(layer.OpenFile(name))))), name)
	}
}

func main() {
	switch args := os.Args[1:]; {
	case len(args) == 3 && args[0] == "convert":
		convert(args[1], args[2])
	case len(args) > 4 && args[0] == "read":
		read(args[1], args[2], args[3], args[4:])
	default:
		log.Fatal("usage: stargz convert TAR LAYER | stargz read HOST:PORT REFERENCE DIGEST FILE...")
	}
}
