// Workloads compares stores that serve etcd's API under the closed-loop loads in loads.go, through etcd's Go client. run.sh starts it.
//
// The first store is the baseline. The stores alternate within each trial, so that noise affects them equally, and each reported ratio
// is the median of the trials' ratios. "efficiency" compares the operations per CPU second of the servers.
package main

import (
	"errors"
	"flag"
	"fmt"
	"math"
	"sort"
	"time"

	"../harness"
	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/pkg/transport"
)

// A store is a cluster with one client for each member.
type store struct {
	harness.Cluster
	configs               []clientv3.Config
	clients               []*clientv3.Client
	revisionBeforeObjects int64
}

// A result describes one trial of one load on one store.
type result struct{ perSecond, p99Milliseconds, cpuSecondsPerOperation float64 }

// A comparison has the medians of a store's trials, and of the baseline's.
type comparison struct{ perSecond, baselinePerSecond, rateRatio, efficiencyRatio, p99, baselineP99 float64 }

func main() {
	names := flag.String("loads", "", "comma-separated names of the loads to run (default all)")
	trials := flag.Int("trials", 3, "trials of each load on each store")
	seconds := flag.Float64("seconds", 1, "duration of a trial")
	caFile := flag.String("ca", "", "use TLS with this CA certificate, and log in")
	flag.Parse()
	selected := harness.Select(loads, *names, func(l load) string { return l.name })
	if *trials < 1 || *seconds <= 0 || flag.NArg() < 2 {
		harness.Must(errors.New("a comparison needs two stores, and positive values for --trials and --seconds"))
	}

	var stores []*store
	for _, argument := range flag.Args() {
		s := connect(harness.ParseCluster(argument), *caFile)
		s.fill()
		stores = append(stores, s)
	}

	// chart.gnuplot reads these columns, and skips the lines that begin with #.
	baseline := stores[0].Name
	fmt.Printf("%-13s %-12s %7s %10s %10s %6s %10s %8s %12s  %s\n",
		"# load", "store", "callers", "ops/s", baseline+"-ops/s", "rate", "efficiency", "p99-ms", baseline+"-p99-ms", "label")
	comparisons := make([][]comparison, len(stores))
	for _, l := range selected {
		results := make([][]result, len(stores))
		for trial := 0; trial < *trials; trial++ {
			// A store's background work slows the store that runs after it, so odd trials run in reverse order.
			for turn := range stores {
				i := turn
				if trial%2 == 1 {
					i = len(stores) - 1 - turn
				}
				results[i] = append(results[i], stores[i].measure(l, harness.Seconds(*seconds)))
			}
		}
		for i := 1; i < len(stores); i++ {
			c := compare(results[0], results[i])
			comparisons[i] = append(comparisons[i], c)
			fmt.Printf("%-13s %-12s %7d %10.1f %10.1f %6.2f %10.2f %8.1f %12.1f  %q\n", l.name, stores[i].Name, l.callers,
				c.perSecond, c.baselinePerSecond, c.rateRatio, c.efficiencyRatio, c.p99, c.baselineP99, l.label)
		}
	}
	for i := 1; i < len(stores); i++ {
		printSummary(stores[i].Name, selected, comparisons[i])
	}
}

func connect(cluster harness.Cluster, caFile string) *store {
	s := &store{Cluster: cluster}
	for _, endpoint := range cluster.Endpoints {
		config := clientv3.Config{Endpoints: []string{endpoint}, DialTimeout: 20 * time.Second}
		if caFile != "" {
			tls, err := transport.TLSInfo{TrustedCAFile: caFile}.ClientConfig()
			harness.Must(err)
			config.TLS, config.Username, config.Password = tls, "app", "app-password"
		}
		client, err := clientv3.New(config)
		harness.Must(err)
		s.configs = append(s.configs, config)
		s.clients = append(s.clients, client)
	}
	return s
}

// measure runs one trial, in which each caller repeats its operation until the time is up.
func (s *store) measure(l load, duration time.Duration) result {
	operations := make([]operation, l.callers)
	for i := range operations {
		c := newCaller(s, i)
		defer c.cancel()
		operations[i] = l.prepare(c)
	}
	var latencies harness.Latencies
	cpuBefore, start := s.CPUSeconds(), time.Now()
	harness.Concurrently(l.callers, func(i int) {
		for time.Since(start) < duration {
			began := time.Now()
			if err := operations[i](); err != nil {
				harness.Must(fmt.Errorf("%s on %s: %w", l.name, s.Name, err))
			}
			latencies.Record(began)
		}
	})
	count := float64(len(latencies.Milliseconds))
	return result{count / time.Since(start).Seconds(), quantile(latencies.Milliseconds, 0.99), (s.CPUSeconds() - cpuBefore) / count}
}

func compare(baseline, own []result) comparison {
	median := func(figure func(baseline, own result) float64) float64 {
		var values []float64
		for trial := range own {
			values = append(values, figure(baseline[trial], own[trial]))
		}
		return quantile(values, 0.5)
	}
	return comparison{
		perSecond:         median(func(_, o result) float64 { return o.perSecond }),
		baselinePerSecond: median(func(b, _ result) float64 { return b.perSecond }),
		rateRatio:         median(func(b, o result) float64 { return o.perSecond / b.perSecond }),
		efficiencyRatio:   median(func(b, o result) float64 { return b.cpuSecondsPerOperation / o.cpuSecondsPerOperation }),
		p99:               median(func(_, o result) float64 { return o.p99Milliseconds }),
		baselineP99:       median(func(b, _ result) float64 { return b.p99Milliseconds }),
	}
}

// printSummary takes one comparison for each load.
func printSummary(name string, loads []load, comparisons []comparison) {
	lowest, rateLogs, efficiencyLogs := 0, 0.0, 0.0
	for i, c := range comparisons {
		rateLogs += math.Log(c.rateRatio)
		efficiencyLogs += math.Log(c.efficiencyRatio)
		if c.rateRatio < comparisons[lowest].rateRatio {
			lowest = i
		}
	}
	count := float64(len(comparisons))
	fmt.Printf("# %s: geometric mean of rate %.3f, of efficiency %.3f; lowest rate %.2f (%s)\n",
		name, math.Exp(rateLogs/count), math.Exp(efficiencyLogs/count), comparisons[lowest].rateRatio, loads[lowest].name)
}

// quantile interpolates between the two nearest values, so that the median of an even number of trials is not biased upwards.
func quantile(values []float64, fraction float64) float64 {
	sort.Float64s(values)
	position := fraction * float64(len(values)-1)
	below, above := values[int(math.Floor(position))], values[int(math.Ceil(position))]
	return below + (above-below)*(position-math.Floor(position))
}
