using System.Globalization;
using ActorQuorum.Core;
using ActorQuorum.Processors;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// A deliberately nondeterministic <i>processor</i> (a user's command handler that runs on the leader) for the simulator's
/// <see cref="ProcessorWorkload"/>. It increments a counter, and the seed chooses its sources of nondeterminism. This tests that members
/// stay consistent because they replicate the handler's outcome instead of executing it again.
/// </summary>
internal sealed class NondeterministicHandler
{
    public const string Name = "count";

    /// <summary>The key of the counter. No other client writes keys with this prefix.</summary>
    public const string Key = "processed";

    /// <summary>
    /// Some seeds configure a small message size limit. A value of this length then splits the handler's outcome across several log
    /// entries.
    /// </summary>
    private const int LongValueLength = 700;

    private readonly SplitMix64 _random;
    private readonly Flaws _flaws;
    private readonly Dictionary<SimulatedProcess, Build> _builds = [];

    public NondeterministicHandler(ulong seed)
    {
        _random = new(seed ^ 0xCA4E_1E55);
        _flaws = (Flaws)(1 + _random.Below((int)Flaws.All));
    }

    [Flags]
    private enum Flaws
    {
        ChangesAtRestart = 1,
        ThrowsOnSomeMembers = 2,
        ReadsClock = 4,
        KeepsStateInField = 8,
        All = 15,
    }

    /// <summary>Parses the counter from a stored value, which has the form "count commandNumber time calls".</summary>
    public static int ReadCount(string? value) => value is null ? 0 : int.Parse(value.Split(' ')[0], CultureInfo.InvariantCulture);

    public void AddTo(QuorumBuilder builder) => builder.AddProcessor(Name, Handle);

    private Bytes Handle(ProcessorTransaction store, Bytes payload)
    {
        var text = payload.ToString();

        // A null process switches off all flaws, because each depends on the process that runs the handler.
        var process = SimulatedProcess.Running;
        var build = process is null ? new(Version: 0, LacksLibrary: false) : GetBuild(process);
        var number = int.Parse(text.Split(' ')[0], CultureInfo.InvariantCulture);
        var time = _flaws.HasFlag(Flaws.ReadsClock) ? process?.Clock.GetUtcNow().Ticks : 0;
        if (_flaws.HasFlag(Flaws.KeepsStateInField)) build.Calls++;
        var value = FormattableString.Invariant($"{ReadCount(store.Get(Key)?.ToString()) + 1} {number} {time} {build.Calls}");
        store.Put(Key, value);
        if (build.LacksLibrary) throw new FileNotFoundException("an assembly is missing");

        // Each version fails on a different seventh of the commands, and every eleventh command writes a long value.
        if (number % 7 == build.Version) throw new FormatException("this version cannot parse the payload");
        if (number % 11 == 0) store.Put($"{Key}/long", new string('x', LongValueLength));
        else store.Delete($"{Key}/long");
        return value;
    }

    private Build GetBuild(SimulatedProcess process)
    {
        if (_builds.TryGetValue(process, out var build)) return build;
        var version = _flaws.HasFlag(Flaws.ChangesAtRestart) ? _random.Below(3) : 0;
        return _builds[process] = new(version, _flaws.HasFlag(Flaws.ThrowsOnSomeMembers) && _random.OneIn(4));
    }

    /// <summary>The simulated version of the handler's code in one process, and that process's state.</summary>
    private sealed record Build(long Version, bool LacksLibrary)
    {
        public int Calls { get; set; }
    }
}
