using System.Globalization;
using ActorQuorum.AkkaHosting;
using ActorQuorum.Configuration;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.Benchmarks;

/// <summary>
/// One of three processes that can host a singleton. It keeps asking where the singleton runs, and prints each change.
/// </summary>
internal static class SingletonNode
{
    /// <summary>The most aggressive Akka.Cluster intervals in common use.</summary>
    private const string Tuned = """
        akka.cluster {
          gossip-interval = 200ms
          leader-actions-interval = 200ms
          unreachable-nodes-reaper-interval = 200ms
          failure-detector { heartbeat-interval = 200ms, acceptable-heartbeat-pause = 1s, expected-response-after = 200ms }
          split-brain-resolver.stable-after = 1s
          singleton.hand-over-retry-interval = 200ms
        }
        """;

    /// <param name="kind">The kind of singleton: quorum, tuned or default.</param>
    /// <param name="self">The index of this process.</param>
    /// <param name="ports">Two ports for each process: Akka's port and the port of the quorum.</param>
    public static async Task RunAsync(string kind, int self, int[] ports)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        var members = Enumerable.Range(0, 3)
            .Select(i => new MemberContact($"n{i}", $"127.0.0.1:{ports[(2 * i) + 1]}", $"n{i}:1"))
            .ToArray();
        if (kind == "quorum")
        {
            builder.Services.AddActorQuorum(new NodeOptions
            {
                Name = $"n{self}", ClusterName = "singleton", Members = members, Storage = StorageKind.Memory, DataDirectory = "",
            });
        }

        builder.Services.AddAkka("shop", akka =>
        {
            akka.AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }", HoconAddMode.Prepend)
                .WithRemoting("127.0.0.1", ports[2 * self]);
            if (kind == "quorum")
            {
                akka.WithQuorum().WithQuorumSingleton<HostReporter>("place", (_, _, _, _) => Props.Create(() => new HostReporter(self)));
            }
            else
            {
                if (kind == "tuned") akka.AddHocon(Tuned, HoconAddMode.Prepend);
                var seedNodes = Enumerable.Range(0, 3).Select(i => $"akka.tcp://shop@127.0.0.1:{ports[2 * i]}");
                akka.WithClustering(new() { SeedNodes = [.. seedNodes] })
                    .WithSingleton<HostReporter>("place", Props.Create(() => new HostReporter(self)));
            }

            akka.WithActors((system, registry) => system.ActorOf(Props.Create(() => new HostPoller(registry.Get<HostReporter>()))));
        });
        await builder.Build().RunAsync();
    }

    private sealed class HostReporter : ReceiveActor
    {
        public HostReporter(int self) => ReceiveAny(_ => Sender.Tell(self));
    }

    private sealed class HostPoller : ReceiveActor, IWithTimers
    {
        private int? _host;

        public HostPoller(IActorRef singleton)
        {
            Receive<string>(_ => singleton.Tell("where?"));
            Receive<int>(Print);
            Receive<long>(host => Print((int)host));
        }

        public ITimerScheduler Timers { get; set; } = null!;

        protected override void PreStart() => Timers.StartPeriodicTimer("ask", "ask", TimeSpan.FromMilliseconds(20));

        private void Print(int host)
        {
            if (host == _host) return;
            _host = host;
            Console.WriteLine(host.ToString(CultureInfo.InvariantCulture));
        }
    }
}
