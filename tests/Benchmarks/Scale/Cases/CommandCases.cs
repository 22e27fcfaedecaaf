using static ActorQuorum.Benchmarks.Scale.Trial;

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
        new("aq-snapshot-restore", Keys, Via.Aq, async trial =>
        {
            await trial.FillAsync();
            await trial.RunAqAsync("snapshot", "save", GetPath(trial, "backup"));
            await trial.MeasureAsync(trial.Size, () => trial.RunOfflineAqAsync(
                "snapshot", "restore", GetPath(trial, "backup"), "--drill", "--data-dir", GetPath(trial, "restored"),
                "--name", "n1", "--initial-cluster", "n1=http://127.0.0.1:24999"));
        }) { RunsOnEtcd = false },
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

        // An item is the whole command, which should not depend on the store.
        new("aq-status", 500, Via.Aq, async trial =>
        {
            await LeaseCases.GrantWithKeysAsync(trial);
            await trial.RepeatAsync(() => trial.RunAqAsync("status"), itemsEach: 1);
        }),
        WithEvents("aq-journal-list", eventsPerId: 1, _ => ["journal", "list"]),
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
    ];

    private static string GetPath(Trial trial, string extension) => trial.Target.Files.GetPath($"{trial.Name}.{extension}");

    private static ScaleCase WithKeys(string name, Func<Trial, string[]> getArguments) => new(name, Keys, Via.Aq, async trial =>
    {
        await trial.FillAsync();
        await trial.MeasureAsync(trial.Size, () => trial.RunAqAsync(getArguments(trial)));
    });

    private static ScaleCase WithEvents(string name, int eventsPerId, Func<Trial, string[]> getArguments) =>
        JournalCases.Create(name, Events, Via.Aq, async trial =>
        {
            await JournalCases.FillAsync(trial, ids: trial.Size / eventsPerId);
            await trial.MeasureAsync(trial.Size, () => trial.RunAqAsync(getArguments(trial)));
        });
}
