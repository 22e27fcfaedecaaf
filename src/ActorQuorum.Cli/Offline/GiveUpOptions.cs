using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.DataDirectories;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Cli.Offline;

/// <summary>The options with which <c>solo</c> and <c>recover</c> continue without damaged values.</summary>
internal sealed class GiveUpOptions
{
    private const int MaxNamedInAdvice = 5;

    private readonly Option<string[]> _keys = new("--give-up")
    {
        Description = "Give up the damaged value of this key. Can be repeated.", HelpName = "KEY",
    };

    private readonly Option<bool> _all = new("--give-up-all") { Description = "Give up all damaged values." };

    public void AddTo(Command command)
    {
        command.Add(_keys);
        command.Add(_all);
    }

    public bool IsUsed(ParseResult parsed) => parsed.GetValue(_all) || parsed.GetValue(_keys) is [_, ..];

    /// <summary>Prints the keys whose values are damaged, and returns them.</summary>
    /// <exception cref="CommandFailedException">The operator has not given up all of them, or has named an intact one.</exception>
    public List<LostKey> Choose(ParseResult parsed, OfflineNodeStore.StoredState state, string nodeName)
    {
        var (lost, names) = (state.FindLostKeys(), (parsed.GetValue(_keys) ?? []).ToHashSet(StringComparer.Ordinal));
        foreach (var key in lost) Console.WriteLine($"damaged   {key}");
        if (names.FirstOrDefault(name => !lost.Exists(key => key.IsAmong(new HashSet<string> { name }))) is { } intact)
            throw new CommandFailedException(ExitCode.Failed, $"the key {intact} has no damaged value. Nothing was changed.");
        if (parsed.GetValue(_all) || lost.TrueForAll(key => key.IsAmong(names))) return lost;
        var flags = lost.Count > MaxNamedInAdvice ? _all.Name : string.Join(' ', lost.Select(key => $"{_keys.Name} {key.Name}"));
        throw new CommandFailedException(
            ExitCode.Failed,
            $"{nodeName} has damaged values of these keys: {LostKey.List([.. lost.Select(key => key.Version.Key)])}. Nothing was changed. "
            + $"Choose another member, restore a backup, or continue without these values by adding: {flags}");
    }
}
