package main

import (
	"bufio"
	"fmt"
	"os"
	"strings"
)

// commands are the parts of a step that the caller starts one at a time, so that it can act on the members in between.
type commands map[string]func(argument string) (figures, error)

// serve runs the command on each line of the standard input, and reports its figures. It returns when the input closes.
func (c commands) serve() error {
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		name, argument, _ := strings.Cut(lines.Text(), " ")
		run, ok := c[name]
		if !ok {
			return fmt.Errorf("unknown command %q", name)
		}
		result, err := run(argument)
		if err != nil {
			return fmt.Errorf("%s failed: %w", name, err)
		}
		report(result)
	}
	return lines.Err()
}
