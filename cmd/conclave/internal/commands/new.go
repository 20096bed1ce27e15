package commands

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"conclave/cmd/conclave/internal/cli"
	"conclave/sdk/templates"
)

// newNew makes `conclave new`.
func newNew() *cobra.Command {
	var template string
	names := slices.Sorted(maps.Keys(templates.All))
	cmd := &cobra.Command{
		Use:   "new DIRECTORY",
		Short: "Create a starter app from a template",
		Long: `Write an app into a new or empty directory. This needs no network. The directory may be a fresh
repository: its README and licence are kept, and its .gitignore is extended. The templates are:

  next      planning poker in Next.js, with a backend, a webhook, chat and tests
  react     a race for seats in Vite and React, with a route that signs tokens, and a policy
  livekit   the same race in a LiveKit call, with its tokens
  vanilla   one HTML file that needs no tools
  packages  only the TypeScript packages, for an existing app`,
		Example: `  conclave new my-app
  conclave new poker --template next
  conclave new my-page --template vanilla
  conclave new vendor/conclave --template packages`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 || strings.TrimSpace(args[0]) == "" {
				return cli.Usagef("want one directory, as in: conclave new my-app; a name with spaces needs quotes")
			}
			if !slices.Contains(names, template) {
				return cli.Usagef("--template: want one of %s, got %q", strings.Join(names, ", "), template)
			}
			dir := filepath.Clean(args[0])
			if err := writeApp(dir, template); err != nil {
				return cli.Usagef("write the app into %q: %w", dir, err)
			}
			printNextSteps(cmd.OutOrStdout(), dir, template)
			return nil
		},
	}
	cmd.Flags().StringVar(&template, "template", "react", "the `kind` of app: "+strings.Join(names, ", "))
	cmd.RegisterFlagCompletionFunc("template", cobra.FixedCompletions(names, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// emptyFolderFiles are what git, editors and file managers put into a folder that is empty for its user.
var emptyFolderFiles = []string{".git", ".idea", ".vscode", ".DS_Store", "Thumbs.db", "desktop.ini"}

// repositoryFile matches the files with which a hosting service begins a new repository.
var repositoryFile = regexp.MustCompile(
	`(?i)^((readme|licen[cs]e|copying)([.-].*)?|\.gitignore|\.gitattributes|\.github)$`)

// otherReadme is the name of the template's README if the directory already has one.
const otherReadme = "README.conclave.md"

// writeApp writes a template into a new or empty folder. After an error, the folder has what it had before.
func writeApp(dir, template string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		if !slices.Contains(emptyFolderFiles, e.Name()) && !repositoryFile.MatchString(e.Name()) ||
			e.Name() == otherReadme {
			return fmt.Errorf("the directory exists and is not empty (it has %q); name a new or empty one", e.Name())
		}
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	draft, err := os.MkdirTemp(dir, ".new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(draft)
	if err := templates.All[template].Write(draft); err != nil {
		return err
	}
	if template == "react" || template == "livekit" || template == "next" {
		if err := copyProgram(filepath.Join(draft, ".conclave")); err != nil {
			return err
		}
	}
	if entries, err = os.ReadDir(draft); err != nil {
		return err
	}
	for _, e := range entries {
		if err := moveInto(dir, draft, e.Name()); err != nil {
			return err
		}
	}
	return nil
}

// moveInto moves a file of the draft into the app's directory, without losing a file of that name that is there.
func moveInto(dir, draft, name string) error {
	from, to := filepath.Join(draft, name), filepath.Join(dir, name)
	own, err := os.ReadFile(to)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return os.Rename(from, to)
	case err != nil:
		return err
	case name == "README.md":
		return os.Rename(from, filepath.Join(dir, otherReadme))
	}
	more, err := os.ReadFile(from) // only .gitignore is left
	if err != nil {
		return err
	}
	return os.WriteFile(to, slices.Concat(own, []byte("\n"), more), 0o666)
}

// copyProgram copies this program into a folder, for `npm run dev`. The original may not be in the PATH, and `go run`
// removes it.
func copyProgram(dir string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	program, err := os.ReadFile(self)
	if err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o777); err != nil {
		return err
	}
	name := "conclave"
	if runtime.GOOS == "windows" {
		name += ".exe"
	}
	return os.WriteFile(filepath.Join(dir, name), program, 0o777)
}

// printNextSteps prints the commands that start the app.
func printNextSteps(w io.Writer, dir, template string) {
	path := func(name string) string { return pathArgument(runtime.GOOS, filepath.Join(dir, name)) }
	switch template {
	case "vanilla":
		fmt.Fprintf(w, "Your page is %s. Serve it:\n\n  %s dev --static %s\n",
			path("index.html"), cli.CommandName(), path(""))
	case "packages":
		fmt.Fprintf(w, "The packages are client, react, server, testing, livekit and compat. Keep them inside of "+
			"your app, and install those that it uses:\n\n  npm install %s %s\n", path("client"), path("react"))
	default:
		if _, err := os.Stat(filepath.Join(dir, otherReadme)); err == nil {
			fmt.Fprintf(w, "Your README.md is unchanged. The app's own is %s.\n", otherReadme)
		}
		fmt.Fprintf(w, "Your app is ready. Start it:\n\n  cd %s\n  npm install\n  npm run dev\n", path(""))
	}
}

var plainPath = regexp.MustCompile(`^[\w./:-]+$`)

// pathArgument returns a path as one argument for the shells of a system. A relative one begins with a dot, so that it
// is not taken for a flag, or by npm for a repository.
func pathArgument(goos, path string) string {
	if filepath.IsLocal(path) && path != "." {
		path = "." + string(filepath.Separator) + path
	}
	switch {
	case plainPath.MatchString(path):
		return path
	case goos == "windows":
		return `"` + path + `"` // no name has a quotation mark there
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}
