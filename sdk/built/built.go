// Package built has the built TypeScript packages, which the program hands out. `npm run build` in sdk makes them.
package built

import (
	"embed"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
)

//go:embed packages
var packages embed.FS

// Client is @conclave/client as one JavaScript module without imports.
//
//go:embed packages/client/index.js
var Client string

// Package returns the files of @conclave/NAME. Packages import each other as ../NAME.
func Package(name string) (fs.FS, error) { return fs.Sub(packages, "packages/"+name) }

var siblingImport = regexp.MustCompile(`(from |import\()(['"])\.\./(client|react)/index\.js(['"])`)

// WritePackage writes @conclave/NAME into a directory, as a package that imports the others by name. Yarn and Bun
// install a copy of each package, so a relative import would find no sibling, or a second copy of it.
func WritePackage(dir, name string) error {
	files, err := packages.ReadDir(path.Join("packages", name))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	for _, file := range files {
		code, err := packages.ReadFile(path.Join("packages", name, file.Name()))
		if err != nil {
			return err
		}
		code = siblingImport.ReplaceAll(code, []byte("${1}${2}@conclave/${3}${4}"))
		if err := os.WriteFile(filepath.Join(dir, file.Name()), code, 0o666); err != nil {
			return err
		}
	}
	return nil
}
