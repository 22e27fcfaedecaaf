using System.Collections.Immutable;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.TestKit.Faults;
using ActorQuorum.TestKit.Voting;

namespace ActorQuorum.Cli.Simulations;

/// <summary>
/// Converts between faults and their names on the command line, such as <c>power-loss</c> for <see cref="FaultKind.PowerLoss"/>.
/// </summary>
internal static class FaultNames
{
    private static readonly Dictionary<string, FaultKind> ByName = new(SettingsSection.GetChoices<FaultKind>(), StringComparer.Ordinal);

    private static readonly Dictionary<string, VotingFaultKind> VotingByName =
        new(SettingsSection.GetChoices<VotingFaultKind>(), StringComparer.Ordinal);

    /// <summary>The name that enables membership changes. They are not faults, but are also selected with <c>--faults</c>.</summary>
    public const string Members = "members";

    /// <summary>The name that enables a rolling upgrade.</summary>
    public const string Upgrades = "upgrades";

    public static string All => string.Join(", ", ByName.Keys.Concat([Members, Upgrades]).Order(StringComparer.Ordinal));

    /// <summary>Parses names that are separated by commas, or <c>all</c> or <c>none</c>.</summary>
    /// <exception cref="CommandFailedException">There is no fault with this name.</exception>
    public static ImmutableArray<FaultKind> Parse(string text) => text switch
    {
        "all" => Nemesis.All,
        "none" => [],
        _ => [.. Split(text).Where(name => name is not (Members or Upgrades)).Select(ParseFault)],
    };

    public static string[] Split(string text) => text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Parses the names of faults for the broadcast election.</summary>
    /// <exception cref="CommandFailedException">There is no fault with this name.</exception>
    public static ImmutableArray<VotingFaultKind> ParseVoting(string text) => text switch
    {
        "all" => [.. VotingByName.Values],
        "none" => [],
        _ => [.. Split(text).Select(ParseVotingFault)],
    };

    private static VotingFaultKind ParseVotingFault(string name) =>
        VotingByName.TryGetValue(name, out var fault)
            ? fault
            : throw CommandFailedException.Usage(
                $"the broadcast election has no fault '{name}'; use {string.Join(", ", VotingByName.Keys)}, or all, or none.");

    private static FaultKind ParseFault(string name) =>
        ByName.TryGetValue(name, out var fault)
            ? fault
            : throw CommandFailedException.Usage($"there is no fault '{name}'; use {All}, or all, or none.");
}
