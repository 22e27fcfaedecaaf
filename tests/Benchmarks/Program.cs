using ActorQuorum.Benchmarks;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Benchmarks.Scale;

const string Usage = """
    usage: dotnet run -c Release --project tests/Benchmarks -- BENCHMARK
      simulator            virtual seconds simulated per second on one core
      inprocess [ROUNDS [stock]]
                           puts on ActorQuorum and DotNext's Raft, three nodes each in one process, with fsync (default 9 rounds);
                           with stock, DotNext's followers acknowledge entries before they flush them, which is its default
      journal [ROUNDS]     256 persistent actors on three nodes, compared with the node's own puts and with inserts into PostgreSQL
                           with a synchronous standby; and the replay of one actor (default 5 rounds)
      events N,... [AQ]    fills a journal on one node with a heap of 512 MiB; its memory, disk, restart and cold replay at each N
      sql N,... ROUNDS [AQ]
                           a projection catches up on N events into PostgreSQL, compared with the same inserts without a projection
      processors [ROUNDS]  64 callers of one processor on one key; three nodes in one process (default 9 rounds)
      restart [ENTRIES]    restart time of a single node with ENTRIES 100-byte log entries (default 1000000),
                           and then with a snapshot plus 100000 entries
      snapshot [MIB]       elections, timer delay and memory during a snapshot of MIB MiB under load (default 1024)
      idle [AQ]            CPU and memory use of an idle node
      failover [KILLS]     time from kill -9 of the leader to the next successful write (default 40 kills)
      once [KILLS]         failed and doubled writes of 64 etcd clients on the followers while the leader is killed (default 100 kills)
      singleton [KILLS [quorum|tuned|default]]
                           time from kill -9 of an Akka.NET singleton's process until its successor replies (default 10 kills)
      join [ENTRIES [SECONDS [log|snapshot]]]
                           a fourth node joins a cluster with ENTRIES 100-byte entries (default 1000000) at 1,000 puts/s,
                           compared with a control run of SECONDS seconds (default 20)
      vote [ROUNDS]        time to elect a master at startup, after a kill and after a planned stop (default 20 rounds)
      rounds [AQ]          the puts, processor time and thread switches of a round, with 1 to 512 clients, and the formula that fits
      callers [ROUNDS [AQ]]
                           puts and gets of 64 callers of one QuorumClient, on etcd and ActorQuorum (default 9 rounds)
      start ROUNDS AQ...   puts in the first nine seconds of new clusters, relative to etcd; AQ is the path of a command
      growth KEYS,... BYTES [etcd] [aq=PATH] [heap=MIB] [nodes=1] [load] [sweep] [against=PATH]
                           fills a store with values of BYTES bytes; its memory, disk, pauses and restart at each number of keys.
                           "load" compares random requests with a small store, and "against" runs another aq beside it.
                           "sweep" deletes keys at the end, and measures the room that rewriting the index takes
      scale [aq=PATH] [only=REGEX] [rounds=N] [times=N] [no-etcd]
                           each feature through each interface, at a usual size and at ten times that, and beside the etcd that the
                           environment variable ETCD names. "only" selects rows by "CASE INTERFACE", as in "only=^lock.* grpc".
                           "rounds" prints the medians of N rounds, and "times" multiplies the sizes
      clusters ROUNDS [AQ] the events that one and four clusters hold, and the pause of actors whose slices move
      client               100,000 watches and 20,000 live queries on one client, and a setting for ten replicas
      queries [AQ]         only those live queries
      fairness [AQ...]     the waits of a light client beside 16 scans, and beside a delete of 30,000 keys with 60 watchers
      attack [TXNS [follower]]
                           a node's memory and a well-behaved client's latency under four attacks: unread responses,
                           silent connections, TXNS transactions with large responses (default 1000000), and large sorts
      all                  everything except start, growth, scale, events, sql, clusters, singleton and attack
    tests/Benchmarks/Comparisons has the comparisons with etcd and ZooKeeper, and with the locks of PostgreSQL and Redis.
    """;

switch (args)
{
    case ["simulator"]: SimulatorBenchmark.Run(); return 0;
    case ["inprocess"]: await InProcessBenchmark.RunAsync(9); return 0;
    case ["inprocess", var rounds]: await InProcessBenchmark.RunAsync(Number(rounds)); return 0;
    case ["inprocess", var rounds, "stock"]: await InProcessBenchmark.RunAsync(Number(rounds), doDotNextFollowersFlush: false); return 0;
    case ["journal"]: await JournalBenchmark.RunAsync(5); return 0;
    case ["journal", var rounds]: await JournalBenchmark.RunAsync(Number(rounds)); return 0;
    case ["events", var sizes, .. { Length: < 2 } program]:
        await JournalGrowthBenchmark.RunAsync([.. sizes.Split(',').Select(Number)], program.FirstOrDefault());
        return 0;
    case ["sql", var sizes, var rounds, .. { Length: < 2 } program]:
        await SqlProjectionBenchmark.RunAsync([.. sizes.Split(',').Select(Number)], Number(rounds), program.FirstOrDefault());
        return 0;
    case ["clusters", var rounds, .. { Length: < 2 } program]:
        await JournalClustersBenchmark.RunAsync(Number(rounds), program.FirstOrDefault());
        return 0;
    case ["client"]: await ClientBenchmark.RunAsync(); return 0;
    case ["queries", .. { Length: < 2 } program]: await ClientBenchmark.RunQueriesAsync(program.FirstOrDefault()); return 0;
    case ["processors"]: await ProcessorBenchmark.RunAsync(9); return 0;
    case ["processors", var rounds]: await ProcessorBenchmark.RunAsync(Number(rounds)); return 0;
    case ["restart"]: await RestartBenchmark.RunAsync(1_000_000); return 0;
    case ["restart", var entries]: await RestartBenchmark.RunAsync(Number(entries)); return 0;
    case ["snapshot"]: await SnapshotBenchmark.RunAsync(1024); return 0;
    case ["snapshot", var mebibytes]: await SnapshotBenchmark.RunAsync(Number(mebibytes)); return 0;
    case ["idle", .. { Length: < 2 } program]: await IdleBenchmark.RunAsync(program.FirstOrDefault()); return 0;
    case ["failover"]: await FailoverBenchmark.RunAsync(40); return 0;
    case ["failover", var kills]: await FailoverBenchmark.RunAsync(Number(kills)); return 0;
    case ["once"]: await ExactlyOnceBenchmark.RunAsync(100); return 0;
    case ["once", var kills]: await ExactlyOnceBenchmark.RunAsync(Number(kills)); return 0;
    case ["singleton"]: await SingletonBenchmark.RunAsync("quorum", 10); return 0;
    case ["singleton", var kills]: await SingletonBenchmark.RunAsync("quorum", Number(kills)); return 0;
    case ["singleton", var kills, var kind and ("quorum" or "tuned" or "default")]:
        await SingletonBenchmark.RunAsync(kind, Number(kills));
        return 0;
    case ["singleton-node", var kind, var self, var ports]:
        await SingletonNode.RunAsync(kind, Number(self), [.. ports.Split(',').Select(Number)]);
        return 0;
    case ["join"]: await JoinBenchmark.RunAsync(1_000_000, 20); return 0;
    case ["join", var entries]: await JoinBenchmark.RunAsync(Number(entries), 20); return 0;
    case ["join", var entries, var seconds]: await JoinBenchmark.RunAsync(Number(entries), Number(seconds)); return 0;
    case ["join", var entries, var seconds, var from and ("log" or "snapshot")]:
        await JoinBenchmark.RunAsync(Number(entries), Number(seconds), from);
        return 0;
    case ["vote"]: await VoteBenchmark.RunAsync(20); return 0;
    case ["vote", var rounds]: await VoteBenchmark.RunAsync(Number(rounds)); return 0;
    case ["rounds", .. { Length: < 2 } program]: await RoundBenchmark.RunAsync(program.FirstOrDefault()); return 0;
    case ["callers"]: await CallerBenchmark.RunAsync(9); return 0;
    case ["callers", var rounds, .. { Length: < 2 } program]:
        await CallerBenchmark.RunAsync(Number(rounds), program.FirstOrDefault());
        return 0;
    case ["start", var rounds, .. { Length: > 0 } programs]: await StartBenchmark.RunAsync(Number(rounds), programs); return 0;
    case ["growth", var keys, var bytes, .. var options]:
        await new GrowthBenchmark(Number(bytes), options).RunAsync([.. keys.Split(',').Select(Number)]);
        return 0;
    case ["scale", .. var options]: return await new ScaleBenchmark(options).RunAsync();
    case ["fairness", .. var programs]: await FairnessBenchmark.RunAsync(programs); return 0;
    case ["attack"]: await AttackBenchmark.RunAsync(1_000_000); return 0;
    case ["attack", var transactions]: await AttackBenchmark.RunAsync(Number(transactions)); return 0;
    case ["attack", var transactions, "follower"]: await AttackBenchmark.RunAsync(Number(transactions), attacksFollower: true); return 0;
    case ["all"]:
        Report.Machine();
        await RoundBenchmark.RunAsync();
        await CallerBenchmark.RunAsync(9);
        await FairnessBenchmark.RunAsync([]);
        await InProcessBenchmark.RunAsync(9);
        await JournalBenchmark.RunAsync(5);
        await ProcessorBenchmark.RunAsync(9);
        await ClientBenchmark.RunAsync();
        await FailoverBenchmark.RunAsync(40);
        await ExactlyOnceBenchmark.RunAsync(100);
        await VoteBenchmark.RunAsync(20);
        await IdleBenchmark.RunAsync();
        await JoinBenchmark.RunAsync(1_000_000, 20);
        await RestartBenchmark.RunAsync(1_000_000);
        await SnapshotBenchmark.RunAsync(1024);
        SimulatorBenchmark.Run();
        return 0;
    default:
        Console.Error.WriteLine(Usage);
        return 2;
}

static int Number(string text) => int.Parse(text, System.Globalization.CultureInfo.InvariantCulture);
