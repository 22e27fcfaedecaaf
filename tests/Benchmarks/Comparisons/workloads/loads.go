package main

import (
	"context"
	"fmt"
	"math/rand"
	"time"

	"../harness"
	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

// The data resembles that of a medium Kubernetes cluster: objects of 2 KB, and many small keys.
const objects, smallKeys = 30000, 200000

// An operation is what a caller repeats, and what the benchmark counts. It can consist of several requests.
type operation func() error

// A load runs several callers concurrently. prepare does the setup of one caller, which is not measured.
type load struct {
	name    string
	label   string
	callers int
	prepare func(c *caller) operation
}

// A caller uses the client of one member. Its context is canceled after the trial, which ends its watches and streams.
type caller struct {
	*clientv3.Client
	store  *store
	index  int
	ctx    context.Context
	cancel func()
}

func newCaller(s *store, index int) *caller {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	return &caller{s.clients[index%len(s.clients)], s, index, ctx, cancel}
}

func randomValue(size int) string {
	bytes := make([]byte, size)
	rand.Read(bytes)
	return string(bytes)
}

var smallValue, objectValue, largeValue = randomValue(100), randomValue(2000), randomValue(256 << 10)

func objectKey(n int) string { return fmt.Sprintf("/registry/pods/ns-%03d/pod-%06d", n/500, n) }
func smallKey(n int) string  { return fmt.Sprintf("/small/%03d/%06d", n/1000, n) }

// fill writes the initial data in random order, in transactions of 100 puts.
func (s *store) fill() {
	c := newCaller(s, 0)
	defer c.cancel()
	putAll := func(count int, key func(int) string, value string) {
		var puts []clientv3.Op
		for _, n := range rand.New(rand.NewSource(1)).Perm(count) {
			if puts = append(puts, clientv3.OpPut(key(n), value)); len(puts) == 100 {
				harness.Must(harness.ErrorOf(c.Txn(c.ctx).Then(puts...).Commit()))
				puts = nil
			}
		}
	}
	putAll(smallKeys, smallKey, smallValue)
	response, err := c.Put(c.ctx, "/large/read", largeValue)
	harness.Must(err)
	s.revisionBeforeObjects = response.Header.Revision
	putAll(objects, objectKey, objectValue)
}

// getExpecting gets a key or a range, and checks the number of keys in the response.
func (c *caller) getExpecting(keys int, key string, options ...clientv3.OpOption) error {
	response, err := c.Get(c.ctx, key, options...)
	if err == nil && len(response.Kvs) != keys {
		return fmt.Errorf("%d keys instead of %d", len(response.Kvs), keys)
	}
	return err
}

// watch returns once the server has created the watch.
func (c *caller) watch(key string, options ...clientv3.OpOption) clientv3.WatchChan {
	events := c.Watch(c.ctx, key, append(options, clientv3.WithCreatedNotify())...)
	<-events
	return events
}

func receive(events clientv3.WatchChan, count int) error {
	for count > 0 {
		response, isOpen := <-events
		if !isOpen || response.Err() != nil {
			return fmt.Errorf("the watch ended: %v", response.Err())
		}
		count -= len(response.Events)
	}
	return nil
}

func withoutSetup(do func(c *caller) error) func(c *caller) operation {
	return func(c *caller) operation { return func() error { return do(c) } }
}

// notify puts a key, and waits until all of its watchers have the event.
func notify(watchers int) func(c *caller) operation {
	return func(c *caller) operation {
		key := fmt.Sprint("/watched/", c.index)
		var watches []clientv3.WatchChan
		for i := 0; i < watchers; i++ {
			watches = append(watches, c.watch(key, clientv3.WithPrevKV()))
		}
		return func() error {
			err := harness.ErrorOf(c.Put(c.ctx, key, smallValue))
			for i := 0; err == nil && i < len(watches); i++ {
				err = receive(watches[i], 1)
			}
			return err
		}
	}
}

// lock acquires and releases a mutex of etcd's concurrency package.
func lock(name func(c *caller) string) func(c *caller) operation {
	return func(c *caller) operation {
		session, err := concurrency.NewSession(c.Client, concurrency.WithContext(c.ctx), concurrency.WithTTL(3600))
		harness.Must(err)
		mutex := concurrency.NewMutex(session, name(c))
		return func() error {
			if err := mutex.Lock(c.ctx); err != nil {
				return err
			}
			return mutex.Unlock(c.ctx)
		}
	}
}

var loads = []load{
	{"get", "get 100 bytes", 64, withoutSetup(func(c *caller) error { return c.getExpecting(1, smallKey(rand.Intn(smallKeys))) })},
	{"get-object", "get 2 KB", 64, withoutSetup(func(c *caller) error { return c.getExpecting(1, objectKey(rand.Intn(objects))) })},
	{"get-large", "get 256 KiB", 6, withoutSetup(func(c *caller) error { return c.getExpecting(1, "/large/read") })},
	{"list-objects", "list 500 values of 2 KB", 6, withoutSetup(func(c *caller) error {
		return c.getExpecting(500, fmt.Sprintf("/registry/pods/ns-%03d/", rand.Intn(objects/500)), clientv3.WithPrefix())
	})},
	{"list-small", "list 1,000 small values", 6, withoutSetup(func(c *caller) error {
		return c.getExpecting(1000, fmt.Sprintf("/small/%03d/", rand.Intn(smallKeys/1000)), clientv3.WithPrefix())
	})},
	{"list-ten", "list ten small values", 64, withoutSetup(func(c *caller) error {
		first := rand.Intn(smallKeys - 10)
		return c.getExpecting(10, smallKey(first), clientv3.WithRange(smallKey(first+10)))
	})},
	// Replays the last 10,000 objects of the fill, which follow its first 200 transactions.
	{"watch-past", "watch 10,000 past changes", 3, withoutSetup(func(c *caller) error {
		ctx, cancel := context.WithCancel(c.ctx)
		defer cancel()
		from := clientv3.WithRev(c.store.revisionBeforeObjects + 201)
		return receive(c.Watch(ctx, "/registry/pods/", clientv3.WithPrefix(), from), objects-20000)
	})},
	{"put", "put 100 bytes", 64, withoutSetup(func(c *caller) error {
		return harness.ErrorOf(c.Put(c.ctx, smallKey(rand.Intn(smallKeys)), smallValue))
	})},
	// A read-modify-write with optimistic concurrency, as in Kubernetes.
	{"update", "get and compare-and-swap 2 KB", 64, withoutSetup(func(c *caller) error {
		key := objectKey(rand.Intn(objects))
		old, err := c.Get(c.ctx, key)
		if err != nil {
			return err
		}
		unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", old.Kvs[0].ModRevision)
		return harness.ErrorOf(c.Txn(c.ctx).If(unchanged).Then(clientv3.OpPut(key, objectValue)).Else(clientv3.OpGet(key)).Commit())
	})},
	{"notify", "put and notify one watcher", 64, notify(1)},
	{"fan-out", "put and notify 300 watchers", 3, notify(300)},
	{"lock-free", "uncontended lock", 64, lock(func(c *caller) string { return fmt.Sprint("/locks/own-", c.index) })},
	{"lock-queue", "one lock for 16 callers", 16, lock(func(c *caller) string { return "/locks/shared" })},
	// A service registers under a lease, and deregisters.
	{"register", "grant a lease, put, revoke", 64, withoutSetup(func(c *caller) error {
		lease, err := c.Grant(c.ctx, 60)
		if err == nil {
			err = harness.ErrorOf(c.Put(c.ctx, fmt.Sprint("/services/", lease.ID), smallValue, clientv3.WithLease(lease.ID)))
		}
		if err != nil {
			return err
		}
		return harness.ErrorOf(c.Revoke(c.ctx, lease.ID))
	})},
	// KeepAliveOnce opens a new stream for each renewal.
	{"renew-once", "renew a lease on a new stream", 6, func(c *caller) operation {
		lease, err := c.Grant(c.ctx, 3600)
		harness.Must(err)
		return func() error { return harness.ErrorOf(c.KeepAliveOnce(c.ctx, lease.ID)) }
	}},
	// One client renews 200 leases over its one stream, as the client's KeepAlive does.
	{"renew-stream", "renew 200 leases on one stream", 3, func(c *caller) operation {
		var leases []int64
		for i := 0; i < 200; i++ {
			lease, err := c.Grant(c.ctx, 3600)
			harness.Must(err)
			leases = append(leases, int64(lease.ID))
		}
		stream, err := pb.NewLeaseClient(c.ActiveConnection()).LeaseKeepAlive(c.ctx)
		harness.Must(err)
		return func() error {
			for _, id := range leases {
				harness.Must(stream.Send(&pb.LeaseKeepAliveRequest{ID: id}))
			}
			for range leases {
				if response, err := stream.Recv(); err != nil || response.TTL <= 0 {
					return fmt.Errorf("a lease was not renewed: %v", err)
				}
			}
			return nil
		}
	}},
	{"connect", "connect and get", 6, withoutSetup(func(c *caller) error {
		client, err := clientv3.New(c.store.configs[c.index%len(c.store.configs)])
		if err != nil {
			return err
		}
		defer client.Close()
		return harness.ErrorOf(client.Get(c.ctx, smallKey(0)))
	})},
	{"put-hundred", "put 100 keys in a transaction", 6, withoutSetup(func(c *caller) error {
		var puts []clientv3.Op
		for i := 0; i < 100; i++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("/bulk/%016x", rand.Uint64()), smallValue))
		}
		return harness.ErrorOf(c.Txn(c.ctx).Then(puts...).Commit())
	})},
	{"put-large", "put 256 KiB", 6, withoutSetup(func(c *caller) error {
		return harness.ErrorOf(c.Put(c.ctx, fmt.Sprint("/large/", c.index), largeValue))
	})},
}
