// Package templates has the apps that `conclave new` writes. The folder vite has what react and livekit share.
package templates

import (
	"embed"
	"io/fs"
	"os"
	"path/filepath"

	"conclave/sdk/built"
)

//go:embed all:vite all:next react livekit vanilla
var files embed.FS

// Template is one kind of app.
type Template struct {
	folders  []string // of files
	packages []string // of package built
	vendor   string   // the folder of the app that gets the packages
}

// All are the templates by their names.
var All = map[string]Template{
	"react":    {[]string{"vite", "react"}, []string{"client", "react", "server", "testing"}, "vendor/conclave"},
	"livekit":  {[]string{"vite", "livekit"}, []string{"client", "react", "livekit", "testing"}, "vendor/conclave"},
	"next":     {[]string{"next"}, []string{"client", "react", "server", "testing"}, "vendor/conclave"},
	"vanilla":  {folders: []string{"vanilla"}},
	"packages": {packages: []string{"client", "react", "livekit", "compat", "server", "testing"}},
}

// Write writes the app into an empty directory.
func (t Template) Write(dir string) error {
	for _, name := range t.folders {
		folder, err := fs.Sub(files, name)
		if err != nil {
			return err
		}
		if err := os.CopyFS(dir, folder); err != nil {
			return err
		}
	}
	for _, name := range t.packages {
		if err := built.WritePackage(filepath.Join(dir, t.vendor, name), name); err != nil {
			return err
		}
	}
	return nil
}
