package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"../harness"
	"github.com/samuel/go-zookeeper/zk"
	"go.etcd.io/etcd/clientv3"
)

const keys = 50000

// The cluster with this name gets ZooKeeper's client, and all others get etcd's.
const zooKeeper = "zookeeper"

var value = make([]byte, 500)

// A member is a connection to one server.
type member struct {
	create, put, get func(key string) error
	isLeader         func() bool
}

type store struct {
	harness.Cluster
	members []member
}

func keyName(n int) string { return fmt.Sprint("/k", n) }

func connect(cluster harness.Cluster) *store {
	s := &store{Cluster: cluster}
	for _, endpoint := range cluster.Endpoints {
		if cluster.Name == zooKeeper {
			s.members = append(s.members, connectZooKeeper(endpoint))
		} else {
			s.members = append(s.members, connectEtcd(endpoint))
		}
	}
	return s
}

func (s *store) findLeader() []member {
	for i, m := range s.members {
		if m.isLeader() {
			return s.members[i : i+1]
		}
	}
	harness.Must(fmt.Errorf("%s has no leader", s.Name))
	return nil
}

func (s *store) fill() {
	const callers = 64
	harness.Concurrently(callers, func(caller int) {
		for n := caller; n < keys; n += callers {
			harness.Must(s.members[n%len(s.members)].create(keyName(n)))
		}
	})
}

func connectEtcd(endpoint string) member {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}})
	harness.Must(err)
	put := func(key string) error { return harness.ErrorOf(client.Put(context.Background(), key, string(value))) }
	get := func(key string) error { return harness.ErrorOf(client.Get(context.Background(), key)) }
	isLeader := func() bool {
		status, err := client.Status(context.Background(), endpoint)
		harness.Must(err)
		return status.Leader == status.Header.MemberId
	}
	return member{create: put, put: put, get: get, isLeader: isLeader}
}

func connectZooKeeper(endpoint string) member {
	client, _, err := zk.Connect([]string{endpoint}, 30*time.Second)
	harness.Must(err)
	return member{
		create: func(key string) error { return harness.ErrorOf(client.Create(key, value, 0, zk.WorldACL(zk.PermAll))) },
		put:    func(key string) error { return harness.ErrorOf(client.Set(key, value, -1)) },
		// A sync before the read is ZooKeeper's closest match for a linearizable read, although no quorum confirms it.
		get: func(key string) error {
			harness.Must(harness.ErrorOf(client.Sync(key)))
			_, _, err := client.Get(key)
			return err
		},
		isLeader: func() bool {
			connection, err := net.Dial("tcp", endpoint)
			harness.Must(err)
			defer connection.Close()
			harness.Must(harness.ErrorOf(io.WriteString(connection, "srvr")))
			report, err := io.ReadAll(connection)
			harness.Must(err)
			return strings.Contains(string(report), "Mode: leader")
		},
	}
}
