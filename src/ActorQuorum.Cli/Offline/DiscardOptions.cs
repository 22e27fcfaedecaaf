using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Cli.Offline;

/// <summary>
/// The options <c>--give-up</c> and <c>--give-up-all</c> of <c>aq solo</c> and <c>aq recover</c>. A node that continues alone cannot repair
/// corrupt data from other members, so the operator must explicitly agree to discard the affected keys.
/// </summary>
internal sealed class DiscardOptions : IOptionGroup
{
    private const int MaxNamedInAdvice = 5;

    private readonly Option<string[]> _keys = new("--give-up")
    {
        Description = "Discard the corrupt value of this key. Can be repeated.", HelpName = "KEY",
    };

    private readonly Option<bool> _all = new("--give-up-all")
    {
        Description = "Discard all corrupt values, and the keys in corrupt blocks of the index.",
    };

    public IEnumerable<Symbol> Symbols => [_keys, _all];

    public bool IsUsed(ParseResult parsed) => parsed.GetValue(_all) || parsed.GetValue(_keys) is [_, ..];

    /// <summary>Prints the keys whose values are corrupt, and returns them for discarding.</summary>
    /// <exception cref="CommandFailedException">The options do not cover all corrupt keys, or name an intact key.</exception>
    public List<LostKey> Choose(ParseResult parsed, OfflineNodeStore.StoredState state, string nodeName)
    {
        var lost = state.FindLostKeys();
        var names = (parsed.GetValue(_keys) ?? []).ToHashSet();

        // Salvage is set if the key index itself is corrupt, and describes what could still be read.
        if (state.Salvage is not null) Describe(state, state.Salvage);
        foreach (var key in lost) Console.WriteLine($"corrupt   {key}");
        if (names.FirstOrDefault(name => !lost.Exists(key => key.IsAmong(new HashSet<string> { name }))) is { } intact)
            throw new CommandFailedException($"the key {intact} has no corrupt value. Nothing was changed.");
        if (state.Salvage is not null && !parsed.GetValue(_all))
        {
            throw new CommandFailedException(
                $"the key index of {nodeName} is corrupt. Nothing was changed. Choose another member, restore a backup, "
                + $"or continue with the {state.Salvage.KeptKeys} readable keys and without their history by adding: {_all.Name}");
        }

        if (parsed.GetValue(_all) || lost.TrueForAll(key => key.IsAmong(names))) return lost;
        var flags = lost.Count > MaxNamedInAdvice ? _all.Name : string.Join(' ', lost.Select(key => $"{_keys.Name} {key.Name}"));
        throw new CommandFailedException(
            $"{nodeName} has corrupt values for these keys: {LostKey.List([.. lost.Select(key => key.Version.Key)])}. Nothing was changed. "
            + $"Choose another member, restore a backup, or continue without these values by adding: {flags}");
    }

    private static void Describe(OfflineNodeStore.StoredState state, IndexSalvage salvage)
    {
        foreach (var path in salvage.CorruptPaths) Console.WriteLine($"corrupt   the index file {path}");
        Console.WriteLine($"lost      {salvage.LostKeys} of {salvage.LostKeys + salvage.KeptKeys} keys, and the history of all keys");
        foreach (var range in salvage.LostRanges) Console.WriteLine($"lost      keys {IndexSalvage.Describe(range)}");
        if (state.LastIndex == state.CommittedIndex) return;
        Console.WriteLine(
            $"uncertain the writes in entries {state.CommittedIndex + 1} to {state.LastIndex} are applied again. "
            + "A write that depends on a lost key, the history or a later revision can have a different result");
    }
}
