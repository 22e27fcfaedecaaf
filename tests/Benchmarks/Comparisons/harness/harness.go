// Package harness has what the workloads and steady benchmarks share: their arguments, error handling and process statistics.
package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The unit of the CPU times in /proc/PID/stat.
const ticksPerSecond = 100

// The positions of utime, stime and rss in /proc/PID/stat, counted from the field after the process name.
const userTimeField, systemTimeField, residentPagesField = 11, 12, 21

// A Cluster is a group of running servers.
type Cluster struct {
	Name      string
	Endpoints []string
	pids      []string
}

// ParseCluster reads an argument of the form NAME=ENDPOINT,...=PID,..., which servers.sh produces.
func ParseCluster(argument string) Cluster {
	parts := strings.Split(argument, "=")
	if len(parts) != 3 {
		Must(fmt.Errorf("%q is not of the form NAME=ENDPOINT,...=PID,...", argument))
	}
	return Cluster{parts[0], strings.Split(parts[1], ","), strings.Split(parts[2], ",")}
}

// CPUSeconds returns the CPU time that all servers together have used so far.
func (c Cluster) CPUSeconds() float64 {
	return c.sumStatFields(userTimeField, systemTimeField) / ticksPerSecond
}

// Switches holds how often each living thread has gone to sleep so far.
type Switches map[string]float64

// Since returns the number of switches after an earlier count. It misses those of a thread that has ended meanwhile.
func (s Switches) Since(earlier Switches) (sum float64) {
	for thread, count := range s {
		sum += count - earlier[thread]
	}
	return sum
}

// VoluntarySwitches counts the switches of the threads of all servers.
func (c Cluster) VoluntarySwitches() Switches {
	switches := Switches{}
	for _, pid := range c.pids {
		threads, err := filepath.Glob("/proc/" + pid + "/task/*/status")
		Must(err)
		for _, thread := range threads {
			// A thread that has just ended has no status.
			status, _ := os.ReadFile(thread)
			if _, rest, found := strings.Cut(string(status), "\nvoluntary_ctxt_switches:"); found {
				count, err := strconv.ParseFloat(strings.Fields(rest)[0], 64)
				Must(err)
				switches[thread] = count
			}
		}
	}
	return switches
}

// MeanResidentMiB returns the mean resident set size of the servers.
func (c Cluster) MeanResidentMiB() float64 {
	return c.sumStatFields(residentPagesField) * float64(os.Getpagesize()) / (1 << 20) / float64(len(c.pids))
}

func (c Cluster) sumStatFields(positions ...int) (sum float64) {
	for _, pid := range c.pids {
		content, err := os.ReadFile("/proc/" + pid + "/stat")
		Must(err)
		stat := string(content)
		fields := strings.Fields(stat[strings.LastIndex(stat, ")")+1:])
		for _, position := range positions {
			value, err := strconv.ParseFloat(fields[position], 64)
			Must(err)
			sum += value
		}
	}
	return sum
}

// Select returns the loads that a comma-separated list names, in their original order. An empty list selects all loads.
func Select[Load any](loads []Load, list string, nameOf func(Load) string) (selected []Load) {
	if list == "" {
		return loads
	}
	var names []string
	for _, load := range loads {
		names = append(names, nameOf(load))
		if contains(list, nameOf(load)) {
			selected = append(selected, load)
		}
	}
	known := strings.Join(names, ",")
	for _, name := range strings.Split(list, ",") {
		if !contains(known, name) {
			Must(fmt.Errorf("unknown load %q: choose from %s", name, known))
		}
	}
	return selected
}

func contains(list, name string) bool { return strings.Contains(","+list+",", ","+name+",") }

// Concurrently runs one goroutine for each caller, and waits until all have returned.
func Concurrently(callers int, work func(caller int)) {
	var group sync.WaitGroup
	for i := 0; i < callers; i++ {
		group.Add(1)
		go func(caller int) {
			defer group.Done()
			work(caller)
		}(i)
	}
	group.Wait()
}

// Latencies collects the durations of requests from concurrent callers.
type Latencies struct {
	mutex        sync.Mutex
	Milliseconds []float64
}

// Record adds a request that has just completed.
func (l *Latencies) Record(began time.Time) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.Milliseconds = append(l.Milliseconds, time.Since(began).Seconds()*1000)
}

// Seconds converts the value of a command-line flag to a duration.
func Seconds(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

// Must ends the benchmark on an error. It prints to standard output, because standard error carries the log of the client libraries.
func Must(err error) {
	if err != nil {
		fmt.Println("error:", err)
		os.Exit(2)
	}
}

// ErrorOf discards the response of a call.
func ErrorOf(_ any, err error) error { return err }
