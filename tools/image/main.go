// Command image packs ksim's Linux programs into one container image, and writes it as an OCI archive. It needs no
// container engine and no network, and the same programs always give the same archive.
//
// Usage:
//
//	go -C tools/image run . -version v1.2.0 -licenses LICENSES -o image.tar PROGRAM...
//
// Each program must be statically linked, because the image has an empty base. Its architecture is read from the file.
// This is a module of its own, so that people who import ksim do not inherit its dependencies.
package main

import (
	"archive/tar"
	"bytes"
	"debug/elf"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// user is the unprivileged user and group of the image. The Job that ksim's flag --kubernetes-job prints uses the same IDs.
const user = "65532:65532"

func main() {
	version := flag.String("version", "", "the image's tag, such as v1.2.0")
	licenses := flag.String("licenses", "", "the `file` with the licenses of the program")
	output := flag.String("o", "", "the `file` to write")
	flag.Parse()
	if *version == "" || *licenses == "" || *output == "" || flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "usage: image -version VERSION -licenses FILE -o FILE PROGRAM...")
		os.Exit(2)
	}
	if err := build(*output, *version, *licenses, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

// build writes an OCI archive to the path output. It has one image, tagged version, with a variant for each program.
func build(output, version, licensesPath string, programPaths []string) error {
	licenses, err := os.ReadFile(licensesPath)
	if err != nil {
		return err
	}
	index := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	seen := map[string]bool{}
	for _, path := range programPaths {
		program, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		architecture, err := architectureOf(program)
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if seen[architecture] {
			return fmt.Errorf("%s: a second program for %s, want one for each architecture", path, architecture)
		}
		seen[architecture] = true
		image, err := newImage(program, licenses, architecture, version)
		if err != nil {
			return err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add:      image,
			Platform: &v1.Platform{OS: "linux", Architecture: architecture},
		})
	}
	return writeArchive(output, version, index)
}

// architectureOf returns the GOARCH of a program, or an error if it cannot run in an empty image on amd64 or arm64.
func architectureOf(program []byte) (string, error) {
	file, err := elf.NewFile(bytes.NewReader(program))
	if err != nil {
		return "", fmt.Errorf("not a Linux program: %w", err)
	}
	for _, segment := range file.Progs {
		if segment.Type == elf.PT_INTERP {
			return "", errors.New("dynamically linked, want a program built with CGO_ENABLED=0")
		}
	}
	switch file.Machine {
	case elf.EM_X86_64:
		return "amd64", nil
	case elf.EM_AARCH64:
		return "arm64", nil
	default:
		return "", fmt.Errorf("built for %s, want amd64 or arm64", file.Machine)
	}
}

// newImage returns an image whose only files are /ksim and /LICENSES.
func newImage(program, licenses []byte, architecture, version string) (v1.Image, error) {
	var files bytes.Buffer
	writer := tar.NewWriter(&files)
	err := errors.Join(addFile(writer, "LICENSES", 0o644, licenses), addFile(writer, "ksim", 0o755, program), writer.Close())
	if err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil }
	layer, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	base, err = mutate.ConfigFile(base, &v1.ConfigFile{
		OS:           "linux",
		Architecture: architecture,
		RootFS:       v1.RootFS{Type: "layers"},
		Config: v1.Config{
			Entrypoint: []string{"/ksim"},
			User:       user,
			Labels:     map[string]string{"org.opencontainers.image.version": version},
		},
	})
	if err != nil {
		return nil, err
	}
	return mutate.AppendLayers(base, layer)
}

// writeArchive writes the index as an OCI image layout in a tar file.
func writeArchive(output, version string, index v1.ImageIndex) error {
	folder, err := os.MkdirTemp("", "ksim-image")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	imageLayout, err := layout.Write(folder, empty.Index)
	if err != nil {
		return err
	}
	tag := layout.WithAnnotations(map[string]string{"org.opencontainers.image.ref.name": version})
	if err := imageLayout.AppendIndex(index, tag); err != nil {
		return err
	}

	var archive bytes.Buffer
	writer := tar.NewWriter(&archive)
	files := os.DirFS(folder)
	err = fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		return addFile(writer, name, 0o644, data)
	})
	if err := errors.Join(err, writer.Close()); err != nil {
		return err
	}
	return os.WriteFile(output, archive.Bytes(), 0o644)
}

// addFile adds a file that belongs to root and has no modification time, so that archives are reproducible.
func addFile(writer *tar.Writer, name string, mode int64, data []byte) error {
	if err := writer.WriteHeader(&tar.Header{Name: name, Mode: mode, Size: int64(len(data))}); err != nil {
		return err
	}
	_, err := writer.Write(data)
	return err
}
