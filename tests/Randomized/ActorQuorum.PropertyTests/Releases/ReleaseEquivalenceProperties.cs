using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.PropertyTests.JournalState;
using ActorQuorum.StateMachine;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Releases;

/// <summary>
/// Applies the same log to the last release's state machine and today's, at a feature level that both support. Their results, hashes and
/// snapshots must be equal even for garbled commands, because otherwise a rolling upgrade would let the members diverge.
/// </summary>
internal sealed class ReleaseEquivalenceProperties(int seed)
{
    private readonly Random _random = new(seed);
    private readonly Func<string, long, byte[], string> _released = ReleasedCode.CreateStore();
    private readonly Func<string, long, byte[], string> _current = ComparedStore.Create();
    private long _level;

    [PropertyTest("release-equivalence", seeds: 12)]
    public static void The_last_release_applies_each_command_like_the_current_code(ulong seed) =>
        new ReleaseEquivalenceProperties((int)seed).Run();

    [PropertyTest("release-unusual-commands", seeds: 3)]
    public static void The_last_release_applies_unusual_commands_like_the_current_code(ulong seed) =>
        new ReleaseEquivalenceProperties((int)seed).SendOddCommands();

    [PropertyTest("release-journal-commands", seeds: 6)]
    public static void The_last_release_applies_journal_commands_like_the_current_code(ulong seed)
    {
        var random = new Random((int)seed);
        var maps = JournalSteps.CreateMaps();
        for (var round = 0; round < 100; round++) new ReleaseEquivalenceProperties(random.Next()).SendJournalSteps(new(random, maps));
    }

    private void SendJournalSteps(JournalLog log)
    {
        var firstLevel = _random.OneIn(3) ? _random.Next(FeatureLevel.Appends, Release.Last.Level) : Release.Last.Level;
        foreach (var (level, command) in log.Generate(firstLevel, Release.Last.Level))
        {
            Compare("raise", level);
            Send(1, command.ToArray());
        }

        Compare("digest");
        Compare("save");
    }

    private void SendOddCommands()
    {
        foreach (var (index, command) in new OddLog(_random).Generate())
        {
            Compare("raise", Math.Min(Release.Last.Level, seed % 3 == 0 ? 1 + (index / 280) : int.MaxValue));
            Send(index, command.ToArray());
            if (_random.OneIn(10)) Compare("digest");
            if (_random.OneIn(100)) Compare("restore", bytes: Convert.FromBase64String(Compare("save")));
        }
    }

    private void Run()
    {
        var log = GenerateLog();
        var level = _random.OneIn(2) ? Release.Last.Level : 1;
        Compare("raise", level);
        foreach (var (index, command) in log)
        {
            if (level < Release.Last.Level && _random.OneIn(1 + (log.Count / 20))) Compare("raise", ++level);
            Send(index, command.ToArray());
            if (_random.OneIn(1 + (log.Count / 10))) CompareStates();
        }

        // An alarm would hide the later commands.
        var next = log[^1].Index;
        var commands = log.Select(entry => entry.Command);
        foreach (var command in commands.OrderBy(command => (CommandKind)command.Span[1] is CommandKind.Alarm or CommandKind.ClusterAlarm))
            for (var i = 0; i <= 5000 / log.Count; i++) Send(++next, _random.Garble(command.Span, kept: Command.PrefixBytes));
        CompareStates();
    }

    private List<(long Index, ReadOnlyMemory<byte> Command)> GenerateLog() => (seed % 4) switch
    {
        0 => AccessControlTests.GenerateLog(seed),
        1 => CommandModelTests.GenerateLog(seed),
        _ => JournalModelTests.GenerateLogAsync(seed).GetAwaiter().GetResult(),
    };

    private void Send(long index, byte[] command)
    {
        // A member serves nothing below the previous release's level, and only there did that release hash the keys differently.
        var isUnservedHash = _level < FeatureLevel.Previous && command is [_, (byte)CommandKind.HashKV, ..];
        if (!isUnservedHash) Compare("query", bytes: command);

        // Only a newer leader knows such a command, and it holds it back.
        if (CommandSet.Current.GetLevel(command) is var level && level > Release.Last.Level && level != FeatureLevel.Unknown) return;
        Compare("apply", index, command);
    }

    private void CompareStates()
    {
        Compare("digest");
        var state = Convert.FromBase64String(Compare("save"));
        if (state.Length == 0) return;
        for (var i = 0; i < 100; i++)
        {
            var head = Math.Min(state.Length, 16 << _random.Next(12));
            Compare("open", Release.Last.Level, [.. _random.Garble(state.AsSpan(0, head)), .. state.AsSpan(head)]);
        }

        if (_random.OneIn(2)) Compare("restore", bytes: state);
    }

    private string Compare(string action, long number = 0, byte[]? bytes = null)
    {
        bytes ??= [];
        if (action == "raise") _level = Math.Max(_level, number);
        var resultOfLastRelease = _released(action, number, bytes);
        var actual = _current(action, number, bytes);
        Check.Equal(resultOfLastRelease, actual, (action, number, bytes));
        return actual;
    }
}
