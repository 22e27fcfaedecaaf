// Steady compares ActorQuorum, etcd and ZooKeeper with gets and puts: at full speed (closed loop), and at fixed request rates that do not
// wait for responses (open loop). run.sh starts it.
//
// Each trial visits the stores in random order, so that noise affects them equally. The report pools the requests of all trials.
package main

import (
	"errors"
	"flag"
	"fmt"
	"math/rand"
	"sort"
	"sync"
	"time"

	"../harness"
)

// A load has either callers (closed loop) or a mean rate with Poisson arrivals (open loop).
type load struct {
	name                           string
	callers, perSecond, putPercent int
	usesOnlyLeader                 bool
}

var loads = []load{
	{name: "put64", callers: 64, putPercent: 100},
	{name: "get64", callers: 64},
	{name: "put1", callers: 1, putPercent: 100},
	{name: "put1-leader", callers: 1, putPercent: 100, usesOnlyLeader: true},
	{name: "get1", callers: 1},
	{name: "steady100", perSecond: 100, putPercent: 30},
	{name: "steady1000", perSecond: 1000, putPercent: 30},
}

// A measurement accumulates the trials of one load on one store.
type measurement struct {
	latencies                     harness.Latencies
	seconds, cpuSeconds, switches float64
}

func main() {
	names := flag.String("loads", "", "comma-separated names of the loads to run (default all)")
	trials := flag.Int("trials", 4, "trials of each load on each store")
	seconds := flag.Float64("seconds", 2, "duration of a trial")
	warmup := flag.Float64("warmup", 70, "seconds of load that warm up ZooKeeper's JVM")
	flag.Parse()
	selected := harness.Select(loads, *names, func(l load) string { return l.name })
	if *trials < 1 || *seconds <= 0 {
		harness.Must(errors.New("--trials and --seconds must be positive"))
	}

	rand.Read(value)
	var stores []*store
	for _, argument := range flag.Args() {
		s := connect(harness.ParseCluster(argument))
		s.fill()
		if s.Name == zooKeeper {
			s.run(load{callers: 64, putPercent: 50}, harness.Seconds(*warmup), &measurement{})
		}
		stores = append(stores, s)
	}

	fmt.Printf("%-11s %-12s %8s %10s %11s %8s %8s %9s %9s\n",
		"# load", "store", "ops/s", "cpu-us/op", "switches/op", "p50-ms", "p99-ms", "p99.9-ms", "MiB/node")
	for _, l := range selected {
		measurements := make([]measurement, len(stores))
		for trial := 0; trial < *trials; trial++ {
			for _, i := range rand.Perm(len(stores)) {
				stores[i].run(l, harness.Seconds(*seconds), &measurements[i])
			}
		}
		for i, s := range stores {
			printRow(l, s, &measurements[i])
		}
	}
}

// run adds one trial to the measurement. Each request uses a random member and a random key.
func (s *store) run(l load, duration time.Duration, m *measurement) {
	members := s.members
	if l.usesOnlyLeader {
		members = s.findLeader()
	}
	request := func(began time.Time) {
		member, key := members[rand.Intn(len(members))], keyName(rand.Intn(keys))
		if rand.Intn(100) < l.putPercent {
			harness.Must(member.put(key))
		} else {
			harness.Must(member.get(key))
		}
		m.latencies.Record(began)
	}
	cpuBefore, switchesBefore, start := s.CPUSeconds(), s.VoluntarySwitches(), time.Now()
	if l.callers > 0 {
		harness.Concurrently(l.callers, func(int) {
			for time.Since(start) < duration {
				request(time.Now())
			}
		})
	} else {
		sendAtRate(l.perSecond, start, duration, request)
	}
	m.seconds += time.Since(start).Seconds()
	m.cpuSeconds += s.CPUSeconds() - cpuBefore
	m.switches += s.VoluntarySwitches().Since(switchesBefore)
}

// sendAtRate starts requests at exponentially distributed intervals, and returns when all have completed.
func sendAtRate(perSecond int, start time.Time, duration time.Duration, request func(began time.Time)) {
	var group sync.WaitGroup
	for due := start; due.Sub(start) < duration; due = due.Add(harness.Seconds(rand.ExpFloat64() / float64(perSecond))) {
		time.Sleep(time.Until(due))
		group.Add(1)
		go func(began time.Time) {
			defer group.Done()
			request(began)
		}(time.Now())
	}
	group.Wait()
}

func printRow(l load, s *store, m *measurement) {
	latencies := m.latencies.Milliseconds
	sort.Float64s(latencies)
	count := float64(len(latencies))
	quantile := func(fraction float64) float64 { return latencies[int(fraction*(count-1))] }
	fmt.Printf("%-11s %-12s %8.0f %10.0f %11.1f %8.2f %8.2f %9.1f %9.0f\n", l.name, s.Name, count/m.seconds, m.cpuSeconds*1e6/count,
		m.switches/count, quantile(0.5), quantile(0.99), quantile(0.999), s.MeanResidentMiB())
}
