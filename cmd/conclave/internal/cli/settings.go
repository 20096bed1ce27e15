package cli

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"conclave/internal/usertext"
)

// ApplySettings sets the flags that are not on the command line from the environment, or from the config file.
// Flags that were set so count as changed, as those on the command line do.
func ApplySettings(cmd *cobra.Command) error {
	if err := checkEnvFile(os.Environ()); err != nil {
		return err
	}
	if err := fromEnvironment(cmd, "config"); err != nil {
		return err
	}
	path, _ := cmd.Flags().GetString("config")
	path = cmp.Or(path, defaultConfig(cmd))
	file, err := readConfig(path, cmd.Root())
	if err != nil {
		return err
	}
	var failed error
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if failed != nil || f.Name == "help" {
			return
		}
		if failed = fromEnvironment(cmd, f.Name); failed != nil {
			return
		}
		if value, ok := file[f.Name]; ok && !f.Changed && counts(cmd, f, value.text) {
			if err := setFlag(cmd, f, value.of(f), path); err != nil {
				failed = Usagef("%s: %s: %w", path, f.Name, err)
				return
			}
		}
		failed = cmp.Or(checkText(cmd, f), checkMeant(cmd, f))
	})
	return failed
}

// sharedSettings are the flags of other commands that mean the same as those of serve. So do the flags of dev.
var sharedSettings = []string{
	"recover --data", "token new --keys", "cert new --cluster", "room open --profile",
	"health --monitor-secret-file", "cluster status --monitor-secret-file", "cluster can-stop --monitor-secret-file",
	"console --keys", "console --monitor-secret-file", "init --acme-url", "init --acme-email",
}

// nodeFlag returns the flag of serve with a name, nil if there is none.
func nodeFlag(cmd *cobra.Command, name string) *pflag.Flag {
	if serve, _, err := cmd.Root().Find([]string{"serve"}); err == nil && name != "config" {
		return serve.Flags().Lookup(name)
	}
	return nil
}

// counts reports whether a value from the environment or the config file is meant for a flag. People run commands where
// a node's settings are, and some flags have only their name in common with those.
func counts(cmd *cobra.Command, f *pflag.Flag, value string) bool {
	if isCredential(cmd, f.Name) {
		return false
	}
	switch setting := settingName(cmd, f); setting {
	case "serve --" + Development: // it weakens the node, so nothing that is inherited may set it
		return false
	case "dev --auth":
		return !slices.Contains([]string{"", AuthNone, AuthTokens}, usertext.Unquote(value))
	case "get --prefix", "get --string": // scripts set these for delete and put
		return false
	case "delete --prefix":
		return cmd.Flags().NArg() < 2
	case "policy revoke --user", "policy unrevoke --user":
		return !onCommandLine(cmd.Flag("key")) && !onCommandLine(cmd.Flag("user"))
	case "bench cas --keys", "cluster limits --rooms", "cluster limits --peers":
		_, err := strconv.Atoi(usertext.Unquote(value))
		return err == nil
	default:
		own := nodeFlag(cmd, f.Name)
		return own == nil || own == f || cmd.Name() == "dev" || slices.Contains(sharedSettings, setting)
	}
}

// checkText refuses a text that would be changed on its way, and a new folder that is probably not meant so.
func checkText(cmd *cobra.Command, f *pflag.Flag) error {
	switch value := f.Value.String(); {
	case pathKind(f) == "" && !utf8.ValidString(value):
		return Usagef("--%s is not UTF-8: set the terminal or the script to UTF-8", f.Name)
	case pathKind(f) == "directory" && cmd.Name() != "serve" && !Exists(value): // serve looks for a node's data
		return CheckPath(f.Name, value)
	}
	return nil
}

// Variable is the environment variable of a flag.
func Variable(flag string) string {
	return "CONCLAVE_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// fromEnvironment sets a flag from its environment variable, unless it is on the command line. An empty variable
// counts too: it overrides the file.
func fromEnvironment(cmd *cobra.Command, flag string) error {
	f := cmd.Flags().Lookup(flag)
	value, ok := os.LookupEnv(Variable(flag))
	if f == nil || f.Changed || !ok || !counts(cmd, f, value) {
		return nil
	}
	if err := setFlag(cmd, f, value, Variable(flag)); err != nil {
		return Usagef("%s: %w", Variable(flag), err)
	}
	return nil
}

// setFlag sets a flag from the environment or the config file. Names of users, keys and prefixes may have spaces and
// quotes, and so may paths: they lose only a last line break.
func setFlag(cmd *cobra.Command, f *pflag.Flag, value, source string) error {
	switch isPath := pathKind(f) != ""; {
	case isPath && Exists(value):
	case f.Value.Type() == yamlType && strings.Contains(value, "\n"): // its indentation counts
	case !isPath && (nodeFlag(cmd, f.Name) != nil || slices.Contains([]string{"server", "hosts", "nodes"}, f.Name)):
		value = usertext.Unquote(value)
	default:
		value = strings.TrimRight(value, "\r\n")
	}
	err := cmd.Flags().Set(f.Name, value)
	switch {
	case err == nil:
		return cmd.Flags().SetAnnotation(f.Name, sourceNote, []string{source})
	case f.Value.Type() == yamlType:
		return errors.Unwrap(err) // without the whole text
	}
	return fmt.Errorf("%w, got %q", errors.Unwrap(err), value)
}

// configValue is a value of the config file in the form of the command line: as it was written, and as YAML reads it.
// 1.10 is a name for one flag, and a number for another.
type configValue struct{ text, typed string }

func (v configValue) of(f *pflag.Flag) string {
	if strings.HasPrefix(f.Value.Type(), "string") {
		return v.text
	}
	return v.typed
}

// readConfig reads the values of flags from a config file. One file may have flags of several commands. A name that
// no command has is refused, because it is probably misspelt.
func readConfig(path string, root *cobra.Command) (map[string]configValue, error) {
	if path == "" {
		return nil, nil
	}
	text, err := usertext.ReadFile(path)
	if err != nil {
		return nil, Usagef("--config: %w", err)
	}
	written, errWritten := configMembers(text, usertext.AsWritten)
	typed, errTyped := configMembers(text, usertext.Typed)
	if err := cmp.Or(errWritten, errTyped); err != nil {
		return nil, Usagef("%s: %w", path, err)
	}
	known := FlagNames(root)
	values := make(map[string]configValue, len(written))
	for _, name := range slices.Sorted(maps.Keys(written)) {
		f := known[name]
		if f == nil || name == "config" {
			return nil, Usagef("%s: no command has a flag %q%s", path, name, suggest(name, "", known))
		}
		var v configValue
		v.text, errWritten = flagValue(f, written[name])
		v.typed, errTyped = flagValue(f, typed[name])
		if err := cmp.Or(errWritten, errTyped); err != nil {
			return nil, Usagef("%s: %s: %w", path, name, err)
		}
		values[name] = v
	}
	return values, nil
}

func configMembers(text []byte, scalars usertext.Scalars) (map[string]any, error) {
	_, value, err := usertext.ParseYAML(text, scalars)
	members, ok := value.(map[string]any)
	if !ok && value != nil {
		return nil, errors.New(`want YAML with lines such as "id: n1", with a colon and a space after each name`)
	}
	return members, err
}

// flagValue returns a YAML value in the form of the command line.
func flagValue(f *pflag.Flag, member any) (string, error) {
	if f.Value.Type() == yamlType {
		text, err := yaml.Marshal(member)
		return string(text), err
	}
	switch member := member.(type) {
	case []any:
		if len(member) > 1 && pathKind(f) != "" {
			return "", errors.New("want one path, not a list")
		}
		items := make([]string, len(member))
		for i, item := range member {
			var err error
			if items[i], err = flagValue(f, item); err != nil {
				return "", err
			}
		}
		return strings.Join(items, ","), nil
	case map[string]any, nil:
		return "", errors.New("want a value or a list of values; null, ~ and text that begins with # or { need quotes")
	}
	return fmt.Sprint(member), nil
}

// FlagNames returns the flags of a command and of its subcommands by their names.
func FlagNames(cmd *cobra.Command) map[string]*pflag.Flag {
	names := map[string]*pflag.Flag{}
	add := func(f *pflag.Flag) { names[f.Name] = f }
	cmd.PersistentFlags().VisitAll(add)
	cmd.Flags().VisitAll(add)
	for _, sub := range cmd.Commands() {
		maps.Copy(names, FlagNames(sub))
	}
	return names
}
