// Package repotest has the tests of the repository as a whole: its architecture, its manual and its version numbers.
package repotest

import "path/filepath"

// root is the module's directory. Each test enters it with t.Chdir, because Go's test cache would not notice a change of
// directory in TestMain, and would then watch the wrong files.
var root, _ = filepath.Abs(filepath.Join("..", ".."))
