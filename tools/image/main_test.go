package main

import (
	"archive/tar"
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/validate"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// fakeProgram returns an ELF file with nothing but a header and one segment of the given type.
func fakeProgram(t *testing.T, machine elf.Machine, segment elf.ProgType) []byte {
	header := elf.Header64{Machine: uint16(machine), Version: 1, Phoff: 64, Phentsize: 56, Phnum: 1}
	copy(header.Ident[:], elf.ELFMAG+"\x02\x01\x01") // 64 bits, little endian, version 1
	var file bytes.Buffer
	require.NoError(t, binary.Write(&file, binary.LittleEndian, header))
	require.NoError(t, binary.Write(&file, binary.LittleEndian, elf.Prog64{Type: uint32(segment)}))
	return file.Bytes()
}

func writeFile(t *testing.T, data []byte) string {
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, data, 0o644))
	return path
}

func buildArchive(t *testing.T, programs ...[]byte) ([]byte, error) {
	var paths []string
	for _, program := range programs {
		paths = append(paths, writeFile(t, program))
	}
	output := filepath.Join(t.TempDir(), "image.tar")
	if err := build(output, "v1.2.0", writeFile(t, []byte("licenses")), paths); err != nil {
		return nil, err
	}
	return os.ReadFile(output)
}

func readTar(t *testing.T, archive io.Reader) map[string][]byte {
	files := map[string][]byte{}
	reader := tar.NewReader(archive)
	for {
		header, err := reader.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		require.NoError(t, err)
		files[header.Name], err = io.ReadAll(reader)
		require.NoError(t, err)
	}
}

func TestArchiveHasAValidImageForEachArchitecture(t *testing.T) {
	programs := map[string][]byte{
		"amd64": fakeProgram(t, elf.EM_X86_64, elf.PT_LOAD),
		"arm64": fakeProgram(t, elf.EM_AARCH64, elf.PT_LOAD),
	}
	archive, err := buildArchive(t, programs["amd64"], programs["arm64"])
	require.NoError(t, err)
	again, err := buildArchive(t, programs["amd64"], programs["arm64"])
	require.NoError(t, err)
	assert.Equal(t, archive, again, "the archive is reproducible")

	folder := t.TempDir()
	for name, data := range readTar(t, bytes.NewReader(archive)) {
		path := filepath.Join(folder, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, data, 0o644))
	}
	root, err := layout.ImageIndexFromPath(folder)
	require.NoError(t, err)
	require.NoError(t, validate.Index(root))
	tags, err := root.IndexManifest()
	require.NoError(t, err)
	require.Len(t, tags.Manifests, 1)
	index, err := root.ImageIndex(tags.Manifests[0].Digest)
	require.NoError(t, err)
	variants, err := index.IndexManifest()
	require.NoError(t, err)
	require.Len(t, variants.Manifests, 2)
	for _, variant := range variants.Manifests {
		image, err := index.Image(variant.Digest)
		require.NoError(t, err)
		want := map[string][]byte{"ksim": programs[variant.Platform.Architecture], "LICENSES": []byte("licenses")}
		assert.Equal(t, want, readTar(t, mutate.Extract(image)))
		config, err := image.ConfigFile()
		require.NoError(t, err)
		assert.Equal(t, []string{"/ksim"}, config.Config.Entrypoint)
		assert.Equal(t, "65532:65532", config.Config.User)
	}
}

func TestProgramsThatCannotRunInTheImageAreRefused(t *testing.T) {
	static := fakeProgram(t, elf.EM_X86_64, elf.PT_LOAD)
	for message, programs := range map[string][][]byte{
		"dynamically linked":  {fakeProgram(t, elf.EM_X86_64, elf.PT_INTERP)},
		"want amd64 or arm64": {fakeProgram(t, elf.EM_RISCV, elf.PT_LOAD)},
		"not a Linux program": {[]byte("#!/bin/sh\n")},
		"a second program":    {static, static},
	} {
		_, err := buildArchive(t, programs...)
		assert.ErrorContains(t, err, message)
	}
}
