package fetch

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/pflag"
)

// requestBody is what curl's -d and related options send, together with the method.
type requestBody struct {
	method      string // "" for GET
	contentType string
	data        string
}

// dataOption is one use of -d, --data-raw, --data-binary or --json.
type dataOption struct{ name, value string }

// addDataFlags defines the options that add to the body, which are collected in the order of the command line.
func (c *curlRun) addDataFlags(f *pflag.FlagSet) {
	for _, option := range [][2]string{{"data", "d"}, {"data-raw", ""}, {"data-binary", ""}, {"json", ""}} {
		f.FuncP(option[0], option[1], "", func(value string) error {
			c.dataOptions = append(c.dataOptions, dataOption{option[0], value})
			return nil
		})
	}
}

// readBody sets the method, the content type and the body from the options.
func (c *curlRun) readBody() error {
	var parts []string
	for _, option := range c.dataOptions {
		text := option.value
		if file, ok := strings.CutPrefix(text, "@"); ok && option.name != "data-raw" {
			data, err := c.Env.Machine.Disk().ReadFile(c.Env.PathOnMachine(file))
			switch {
			case file == "-":
				text = c.Stdin.ReadAll(c.Proc)
			case err != nil:
				return fmt.Errorf("Failed to open %s\ncurl: option -d: error encountered when reading a file", file)
			default:
				text = string(data)
			}
			if option.name == "data" {
				text = strings.NewReplacer("\r", "", "\n", "").Replace(text)
			}
		}
		parts = append(parts, text)
		c.body.method, c.body.contentType = "POST", "application/x-www-form-urlencoded"
		if option.name == "json" {
			c.body.contentType = "application/json"
		}
	}
	c.body.data = strings.Join(parts, "&")
	c.body.method = cmp.Or(*c.method, c.body.method)
	if c.body.method == "GET" || c.body.method == "HEAD" {
		c.body.method = ""
	}
	for _, header := range *c.headers {
		if name, value, _ := strings.Cut(header, ":"); strings.EqualFold(name, "Content-Type") {
			c.body.contentType = strings.TrimSpace(value)
		}
	}
	return nil
}
