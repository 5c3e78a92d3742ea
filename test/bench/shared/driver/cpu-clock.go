package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// readCPUClock returns the CPU time of the process with this ID. Unlike /proc, the clock counts nanoseconds and
// includes the threads that have exited.
func readCPUClock(argument string) (figures, error) {
	pid, err := strconv.Atoi(argument)
	if err != nil {
		return nil, err
	}
	// This is the ID that clock_getcpuclockid(3) computes.
	const schedulerClock = 2
	var used unix.Timespec
	err = unix.ClockGettime(int32(^pid<<3|schedulerClock), &used)
	return figures{"cpuSeconds": time.Duration(used.Nano()).Seconds()}, err
}

// execute runs a program, writes its standard output to a file, and returns its time. The CPU time includes the
// children that the program has waited for.
func execute(argument string) (figures, error) {
	var request struct {
		Command, Environment []string
		Output               string
	}
	if err := json.Unmarshal([]byte(argument), &request); err != nil {
		return nil, err
	}
	var stdout, stderr bytes.Buffer
	program := exec.Command(request.Command[0], request.Command[1:]...)
	program.Stdout, program.Stderr, program.Env = &stdout, &stderr, append(os.Environ(), request.Environment...)
	start := time.Now()
	if err := program.Run(); err != nil {
		return nil, fmt.Errorf("%q: %w\n%s%s", request.Command, err, &stdout, &stderr)
	}
	used := program.ProcessState.UserTime() + program.ProcessState.SystemTime()
	return figures{"seconds": time.Since(start).Seconds(), "cpuSeconds": used.Seconds()}, os.WriteFile(request.Output, stdout.Bytes(), 0o600)
}
