package main

import (
	"archive/tar"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"time"
)

// file is an entry in an archive, package or image.
type file struct {
	name    string // a trailing slash marks a directory
	mode    int64
	owner   int
	content []byte
	target  string // symlink target
}

// fromDisk returns a file with the contents of path.
func fromDisk(name string, mode int64, path string) (file, error) {
	content, err := os.ReadFile(path)
	return file{name: name, mode: mode, content: content}, err
}

// writeTar writes a reproducible tar archive.
func writeTar(w io.Writer, made time.Time, files []file) error {
	t := tar.NewWriter(w)
	for _, f := range files {
		header := &tar.Header{
			Name: f.name, Mode: f.mode, Uid: f.owner, Gid: f.owner, ModTime: made, Size: int64(len(f.content)), Typeflag: tar.TypeReg,
			Format: tar.FormatPAX,
		}
		switch {
		case f.target != "":
			header.Typeflag, header.Linkname = tar.TypeSymlink, f.target
		case f.name[len(f.name)-1] == '/':
			header.Typeflag = tar.TypeDir
		}
		if err := t.WriteHeader(header); err != nil {
			return err
		}
		if _, err := t.Write(f.content); err != nil {
			return err
		}
	}
	return t.Close()
}

// writeArchive writes a .tar.gz.
func writeArchive(path string, made time.Time, files []file) error {
	out, err := os.Create(path)
	if err != nil {
		return err
	}
	defer out.Close() // a second Close is harmless
	z := gzip.NewWriter(out)
	if err := writeTar(z, made, files); err != nil {
		return err
	}
	if err := z.Close(); err != nil {
		return err
	}
	return out.Close()
}

// writeFiles writes files under root with their exact modes, regardless of the umask.
func writeFiles(root string, files []file) error {
	for _, f := range files {
		path := filepath.Join(root, f.name)
		for dir := filepath.Dir(path); dir != filepath.Dir(root); dir = filepath.Dir(dir) {
			if err := os.MkdirAll(dir, 0o755); err != nil {
				return err
			}
			if err := os.Chmod(dir, 0o755); err != nil {
				return err
			}
		}
		if f.target != "" {
			if err := os.Symlink(f.target, path); err != nil {
				return err
			}
			continue
		}
		if err := os.WriteFile(path, f.content, 0o644); err != nil {
			return err
		}
		if err := os.Chmod(path, os.FileMode(f.mode)); err != nil {
			return err
		}
	}
	return nil
}
