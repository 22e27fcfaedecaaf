using System.Threading.Channels;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Cli.Client;
using ActorQuorum.Locks;
using ActorQuorum.Server.Etcd.Wire.V3Election;
using static ActorQuorum.Benchmarks.Scale.Trial;
using static Google.Protobuf.ByteString;

namespace ActorQuorum.Benchmarks.Scale.Cases;

/// <summary>
/// The commands of <c>aq</c> whose input or output grows. The size is the number of keys, leases or events. On etcd, the command is
/// <c>aq</c> too.
/// </summary>
internal static class CommandCases
{
    private const int Keys = 4000;
    private const int Events = 2000;

    public static ScaleCase[] All { get; } =
    [
        WithKeys("aq-get", trial => ["get", trial.Prefix, "--prefix"]),
        WithKeys("aq-get-json", trial => ["get", trial.Prefix, "--prefix", "-w", "json"]),
        WithKeys("aq-get-table", trial => ["get", trial.Prefix, "--prefix", "-w", "table"]),
        WithKeys("aq-del", trial => ["del", trial.Prefix, "--prefix", "--prev-kv"]),
        WithKeys("aq-snapshot-save", trial => ["snapshot", "save", GetPath(trial, "backup")]),
        WithBackup("aq-snapshot-status", (_, backup) => ["snapshot", "status", backup]),
        WithBackup("aq-snapshot-export", (trial, backup) => ["snapshot", "export", "--etcd", backup, GetPath(trial, "db")]),
        WithBackup("aq-snapshot-restore", (trial, backup) =>
        [
            "snapshot", "restore", backup, "--drill", "--data-dir", GetPath(trial, "restored"),
            "--name", "n1", "--initial-cluster", "n1=http://127.0.0.1:24999",
        ]),
        new("aq-solo", Keys, Via.Aq, async trial =>
        {
            var config = WriteConfig(trial);
            await trial.RunOfflineAqAsync("snapshot", "restore", await FillAndBackUpAsync(trial), "--drill", "-c", config);
            await trial.MeasureAsync(trial.Size, () => trial.RunOfflineAqAsync("solo", "--yes", "-c", config));
        }) { RunsOnEtcd = false },
        new("aq-recover", Keys, Via.Aq, async trial =>
        {
            var config = WriteConfig(trial);
            await trial.RunOfflineAqAsync("snapshot", "restore", await FillAndBackUpAsync(trial), "--drill", "-c", config);
            await trial.MeasureAsync(trial.Size, () => RunAndExpectAsync(trial, "n1 now forms cluster", "recover", "--yes", "-c", config));
        }) { RunsOnEtcd = false },

        // The server's columns are those of the mirror's source.
        new("aq-mirror", 500, Via.Aq, async trial =>
        {
            var target = trial.Own(new SecondCluster(trial.Target.Aq));
            await Task.WhenAll(target.StartEmptyAsync(), trial.FillAsync());
            await trial.MeasureAsync(trial.Size, () => trial.RunOfflineAqAsync(
                "mirror", "--from", trial.Target.Address, "--to", target.Endpoints[0], "--state", GetPath(trial, "state"), "--finish"));
        }),
        new("aq-txn", 12, Via.Aq, async trial =>
        {
            var (keys, file) = (trial.CreateKeys(trial.Size), GetPath(trial, "txn"));
            File.WriteAllLines(file, [.. keys.Select(key => $"version(\"{key}\") = \"0\""), "", .. keys.Select(key => $"put {key} {key}")]);
            await trial.MeasureAsync(trial.Size, () => trial.RunAqAsync("txn", file));
            Check(await trial.Store.CountAsync(trial.AllKeys), trial.Size);
        }),
        new("aq-compact", Keys, Via.Aq, async trial =>
        {
            var keys = await trial.FillAsync(await trial.FillAsync(), trial.CreateValue);
            var revision = await trial.Store.PutAsync(keys[0], "");
            await trial.MeasureAsync(trial.Size, () => trial.RunAqAsync("compact", $"{revision}"));
        }),
        new("aq-watch", Keys, Via.Aq, async trial =>
        {
            var from = await trial.Store.PutAsync("revision", "") + 1;
            await trial.FillAsync();
            await trial.MeasureAsync(trial.Size, async () =>
            {
                // Each event has three lines.
                var (lines, printed) = (0, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
                await using var aq = new ChildProcess(
                    [trial.Target.Aq, "watch", trial.Prefix, "--prefix", "--rev", $"{from}", "--endpoints", trial.Target.Address],
                    new() { OnOutput = CountLine });
                await printed.Task.WaitAsync(trial.Ended);

                void CountLine(string line)
                {
                    if (++lines == 3 * trial.Size) printed.SetResult();
                }
            });
        }),
        new("aq-lease-list", 500, Via.Aq, async trial =>
        {
            await LeaseCases.GrantAsync(trial);
            await trial.MeasureAsync(trial.Size, () => trial.RunAqAsync("lease", "list"));
        }),
        WithLeasedKeys("aq-lease-show", id => ["lease", "show", id, "--keys"]),
        WithLeasedKeys("aq-lease-revoke", id => ["lease", "revoke", id]),

        // An item is the whole command, which should not depend on the store.
        new("aq-status", 500, Via.Aq, async trial =>
        {
            await LeaseCases.GrantWithKeysAsync(trial);
            await trial.RepeatAsync(() => trial.RunAqAsync("status"), itemsEach: 1);
        }),
        JournalCases.Create("aq-doctor", Events, Via.Aq, async trial =>
        {
            await JournalCases.FillAsync(trial, ids: trial.Size / 10);
            await trial.MeasureAsync(1, () => RunAndExpectAsync(trial, "1 of 1 respond", "doctor", "--endpoints", trial.Target.Address));
        }),
        BesideLocks("aq-lock", (trial, name) => RunAndExpectAsync(
            trial, name, "lock", name, "--endpoints", trial.Target.Address, "--", "printenv", "ACTORQUORUM_LOCK")),
        BesideLocks("aq-elect", (trial, name) => RunUntilAsync(trial, ["elect", name, "elected"], waitFor => waitFor("elected"))),

        // The size is the number of values that the leader proclaims, and an item is a value that the command prints.
        new("aq-elect-observe", 30, Via.Aq, async trial =>
        {
            var (client, lease) = (new Election.ElectionClient(trial.Calls), await trial.Store.Leases.GrantAsync(TimeSpan.FromHours(1)));
            var won = await client.CampaignAsync(new() { Name = CopyFromUtf8(trial.Name), Lease = lease });
            await trial.MeasureAsync(trial.Size, () => RunUntilAsync(trial, ["elect", trial.Name], async waitFor =>
            {
                foreach (var value in trial.CreateNames(trial.Size))
                {
                    await client.ProclaimAsync(new() { Leader = won.Leader, Value = CopyFromUtf8(value) });
                    await waitFor(value);
                }
            }));
        }),
        WithEvents("aq-journal-list", eventsPerId: 1, _ => ["journal", "list"]),
        WithEvents("aq-journal-list-table", eventsPerId: 10, _ => ["journal", "list", "-o", "table"]),
        WithEvents("aq-journal-sizes", eventsPerId: 10, _ => ["journal", "sizes"]),
        WithEvents("aq-journal-show", eventsPerId: 10, trial => ["journal", "show", "--tag", trial.Name, "--last", $"{trial.Size}"]),
        WithEvents("aq-journal-export", eventsPerId: 10, trial => ["journal", "export", GetPath(trial, "jsonl")]),
        JournalCases.Create("aq-journal-import", Events, Via.Aq, async trial =>
        {
            await JournalCases.FillAsync(trial, ids: trial.Size / 10);
            var file = GetPath(trial, "jsonl");
            await trial.RunAqAsync("journal", "export", file, "--tag", trial.Name);
            Check(File.ReadLines(file).Count(line => line.Contains("payload_base64", StringComparison.Ordinal)), trial.Size);
            await trial.MeasureAsync(trial.Size, () => trial.RunAqAsync("journal", "import", file, "--key-prefix", trial.Name));
        }),
        JournalCases.Create("aq-journal-erase", 300, Via.Aq, async trial =>
        {
            var id = (await JournalCases.FillAsync(trial, ids: 1))[0];
            await trial.MeasureAsync(trial.Size, () => trial.RunAqAsync("journal", "erase", id, "--yes"));
        }),
        WithEvents("aq-journal-backup", eventsPerId: 10, trial => ["journal", "backup", GetPath(trial, "backups")]),
        JournalCases.Create("aq-journal-restore", Events, Via.Aq, async trial =>
        {
            await JournalCases.FillAsync(trial, ids: trial.Size / 10);
            var (folder, config) = (GetPath(trial, "backups"), WriteConfig(trial));
            await trial.RunAqAsync("journal", "backup", folder);
            await trial.MeasureAsync(trial.Size, () => trial.RunOfflineAqAsync("journal", "restore", folder, $"first={config}", "--copy"));
        }),

        // The size is the number of persistence IDs. The warm-up does nothing, because its second cluster would stay in the journal's map.
        JournalCases.Create("aq-journal-grow", 300, Via.Aq, async trial =>
        {
            if (trial.IsWarmUp) return;
            var second = trial.Own(new SecondCluster(trial.Target.Aq));
            await Task.WhenAll(second.StartEmptyAsync(), JournalCases.FillAsync(trial, ids: trial.Size));
            await trial.MeasureAsync(trial.Size, () => trial.RunAqAsync("journal", "grow", "second", second.Endpoints[0]));
        }),
    ];

    private static string GetPath(Trial trial, string extension) => trial.Target.Files.GetPath($"{trial.Name}.{extension}");

    private static ScaleCase WithKeys(string name, Func<Trial, string[]> getArguments) => new(name, Keys, Via.Aq, async trial =>
    {
        await trial.FillAsync();
        await trial.MeasureAsync(trial.Size, () => trial.RunAqAsync(getArguments(trial)));
    });

    private static ScaleCase WithLeasedKeys(string name, Func<string, string[]> getArguments) => new(name, Keys, Via.Aq, async trial =>
    {
        var id = await trial.Store.Leases.GrantAsync(TimeSpan.FromHours(1));
        await trial.FillAsync(id);
        await trial.MeasureAsync(trial.Size, () => trial.RunAqAsync(getArguments($"{id:x}")));
    });

    private static ScaleCase WithBackup(string name, Func<Trial, string, string[]> getArguments) => new(name, Keys, Via.Aq, async trial =>
    {
        var backup = await FillAndBackUpAsync(trial);
        await trial.MeasureAsync(trial.Size, () => trial.RunOfflineAqAsync(getArguments(trial, backup)));
    }) { RunsOnEtcd = false };

    private static ScaleCase WithEvents(string name, int eventsPerId, Func<Trial, string[]> getArguments) =>
        JournalCases.Create(name, Events, Via.Aq, async trial =>
        {
            await JournalCases.FillAsync(trial, ids: trial.Size / eventsPerId);
            await trial.MeasureAsync(trial.Size, () => trial.RunAqAsync(getArguments(trial)));
        });

    /// <summary>The size is the number of other locks that are held. An item is the whole command, which gets a free name.</summary>
    private static ScaleCase BesideLocks(string name, Func<Trial, string, Task> run) => new(name, 100, Via.Aq, async trial =>
    {
        await using var locks = new QuorumLocks(trial.Store);
        await trial.ForEachAsync(trial.CreateKeys(trial.Size), other => locks.AcquireAsync(other));
        await trial.MeasureEachAsync(trial.CreateNames(trial.IsWarmUp ? 1 : 8), free => run(trial, free), callers: 1);
    });

    /// <summary>Checks a command's output instead of its exit code, because <c>aq doctor</c> also fails for a slow or small disk.</summary>
    private static async Task RunAndExpectAsync(Trial trial, string text, params string[] arguments)
    {
        await using var aq = new ChildProcess([trial.Target.Aq, .. arguments]);
        await aq.WaitForExitAsync().WaitAsync(trial.Ended);
        if (!aq.Output.Contains(text, StringComparison.Ordinal)) throw new InvalidOperationException($"expected '{text}'. {aq}");
    }

    /// <summary>Runs a command that never ends, until the work is done. The work gets a function that waits for a printed line.</summary>
    private static async Task RunUntilAsync(Trial trial, string[] arguments, Func<Func<string, Task>, Task> work)
    {
        var lines = Channel.CreateUnbounded<string>();
        await using var aq = new ChildProcess(
            [trial.Target.Aq, .. arguments, "--endpoints", trial.Target.Address],
            new() { OnOutput = line => lines.Writer.TryWrite(line), OnExit = _ => lines.Writer.TryComplete() });
        await work(async expected =>
        {
            if (!await lines.Reader.ReadAllAsync(trial.Ended).ContainsAsync(expected)) throw new InvalidOperationException(aq.Errors);
        });
    }

    private static async Task<string> FillAndBackUpAsync(Trial trial)
    {
        await trial.FillAsync();
        await trial.RunAqAsync("snapshot", "save", GetPath(trial, "backup"));
        return GetPath(trial, "backup");
    }

    /// <summary>Writes the configuration of a node that is restored but never started, and returns its path.</summary>
    private static string WriteConfig(Trial trial)
    {
        File.WriteAllText(GetPath(trial, "conf"), $$"""
            actorquorum.node { name = n1, data-dir = "{{GetPath(trial, "restored")}}" }
            actorquorum.cluster.id = restored
            actorquorum.cluster.members.n1 { peer = "{{Loopback.FreeAddress()}}", client = "{{Loopback.FreeAddress()}}" }
            """);
        return GetPath(trial, "conf");
    }

    /// <summary>A single ActorQuorum node on free ports, for the commands that copy data to another cluster.</summary>
    private sealed class SecondCluster(string aq) : ThreeProcesses
    {
        public override string Name => "second";

        public override string[] Endpoints { get; } = [Loopback.FreeAddress()];

        /// <summary>Waits for the node with a read instead of a put, because a mirror needs an empty target.</summary>
        public Task StartEmptyAsync() => StartAsync(endpoint => endpoint.CallAsync(
            (node, options) => node.KV.RangeAsync(new() { Key = CopyFromUtf8(Name) }, options),
            TimeSpan.FromSeconds(1)));

        protected override ChildProcess Launch(int index)
        {
            var (client, peer) = ($"http://{Endpoints[index]}", $"http://{Loopback.FreeAddress()}");
            string[] command =
            [
                aq, "etcd", $"--name={Name}", $"--data-dir={Files.GetPath(Name)}", $"--initial-cluster={Name}={peer}",
                $"--listen-client-urls={client}", $"--advertise-client-urls={client}",
                $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}",
            ];

            // The start counts toward the trial's time limit, and is much slower without tiered compilation.
            return new(command, new() { Variables = { ["DOTNET_TieredCompilation"] = null } });
        }
    }
}
