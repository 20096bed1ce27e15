package e2e

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/tier"
)

// oldFolders has data folders of a single node that earlier builds wrote. Each has what writeOldRoom wrote. A change of
// the format adds a folder of the build before it:
//
//	FOLDER=NAME go test -run TestWriteFolder ./cmd/conclave/e2e
const oldFolders = "testdata/folders"

// Every later version starts with the data of an earlier one.
func TestServe_starts_with_the_folders_of_earlier_versions(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	archives, err := filepath.Glob(filepath.Join(oldFolders, "*.tar.gz"))
	if err != nil || len(archives) < 3 {
		t.Fatalf("%d folders, %v", len(archives), err)
	}
	for _, archive := range archives {
		t.Run(strings.TrimSuffix(filepath.Base(archive), ".tar.gz"), func(t *testing.T) {
			t.Parallel()
			c, n := one(t, "--accept-copy")
			if err := unpack(archive, n.data); err != nil {
				t.Fatal(err)
			}
			for range 2 { // the second time with what the first start has made of it
				n.start()
				n.ready()
				checkOldRoom(t, c.http(0))
				n.kill()
			}
		})
	}
}

// TestWriteFolder writes a folder for TestServe_starts_with_the_folders_of_earlier_versions. The node is killed. With
// STOP=1 it is stopped in order. CONCLAVE=FILE takes the node from another build.
func TestWriteFolder(t *testing.T) {
	tier.Long(t)
	name := os.Getenv("FOLDER")
	if name == "" {
		t.Skip("only to write a new folder: FOLDER=NAME")
	}
	if other := os.Getenv("CONCLAVE"); other != "" {
		binary = other
	}
	c, n := one(t, "--snapshot-threshold", "50", "--trailing-logs", "20", "--timeout", "300ms")
	n.start()
	n.ready()
	writeOldRoom(t, c.http(0), func() bool {
		complete, _ := n.snapshots()
		return len(complete) > 0
	})
	if os.Getenv("STOP") != "" {
		n.stop()
	} else {
		n.kill()
	}
	if err := pack(n.data, filepath.Join(oldFolders, name+".tar.gz")); err != nil {
		t.Fatal(err)
	}
}

// writeOldRoom writes until there is a snapshot, and then some more.
func writeOldRoom(t *testing.T, h *client.HTTP, snapshot func() bool) {
	t.Helper()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(h.Put(t.Context(), "old", "pinned", map[string]any{"text": "Größe 1.50 €", "by": nil}, client.OpenSession(time.Hour)))
	must(h.Put(t.Context(), "old", "gone", true))
	must(h.Acquire(t.Context(), "old", "stage", client.LockOwner("anna"), client.TTL(time.Hour)))
	for begun := time.Now(); !snapshot(); {
		must(h.Add(t.Context(), "old", "before", 1))
		time.Sleep(50 * time.Millisecond) // the folder should be small
		if time.Since(begun) > 2*patience {
			t.Fatal("there is no snapshot")
		}
	}
	must(h.Delete(t.Context(), "old", "gone"))
	must(h.Append(t.Context(), "old", "list", []any{1, "two"}, client.InStore("notes")))
	must(h.Put(t.Context(), "old", "soon", 2, client.TTL(time.Hour)))
}

// checkOldRoom checks what writeOldRoom wrote, and that the room goes on.
func checkOldRoom(t *testing.T, h *client.HTTP) {
	t.Helper()
	for at, want := range map[[2]string]string{
		{"default", "pinned"}: `{"by":null,"text":"Größe 1.50 €"}`, {"notes", "list"}: `[1,"two"]`, {"default", "soon"}: `2`,
	} {
		if e, err := h.Get(t.Context(), "old", at[1], client.InStore(at[0])); err != nil || string(e.Value) != want {
			t.Errorf("%s: %+v, %v; want %s", at, e, err, want)
		}
	}
	if e, err := h.Get(t.Context(), "old", "gone"); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("a deleted entry: %+v, %v", e, err)
	}
	held, err := h.LockInfo(t.Context(), "old", "stage")
	if err != nil || len(held.Holders) != 1 {
		t.Fatalf("the lock: %+v, %v", held, err)
	}
	fence := held.Holders[0].Fence
	if ok, err := h.Validate(t.Context(), "old", "stage", fence); err != nil || !ok {
		t.Errorf("the fence %d is valid: %v, %v", fence, ok, err)
	}
	if w, err := h.Put(t.Context(), "old", "now", 1); err != nil || w.Rev <= fence {
		t.Errorf("a new write: %+v, %v; want a revision above %d", w, err, fence)
	}
}

// pack writes the files of a folder into an archive.
func pack(folder, archive string) (err error) {
	if err := os.MkdirAll(filepath.Dir(archive), 0o755); err != nil {
		return err
	}
	f, err := os.Create(archive)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	zipped := gzip.NewWriter(f)
	out := tar.NewWriter(zipped)
	if err := out.AddFS(os.DirFS(folder)); err != nil {
		return err
	}
	return errors.Join(out.Close(), zipped.Close())
}

// unpack writes the files of an archive into a folder.
func unpack(archive, folder string) error {
	f, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer f.Close()
	zipped, err := gzip.NewReader(f)
	if err != nil {
		return err
	}
	for in := tar.NewReader(zipped); ; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		path := filepath.Join(folder, filepath.FromSlash(h.Name))
		if h.Typeflag == tar.TypeDir {
			if err := os.MkdirAll(path, 0o700); err != nil {
				return err
			}
			continue
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		text, err := io.ReadAll(in)
		if err != nil {
			return err
		}
		if err := os.WriteFile(path, text, 0o600); err != nil {
			return fmt.Errorf("unpack %s: %w", h.Name, err)
		}
	}
}
