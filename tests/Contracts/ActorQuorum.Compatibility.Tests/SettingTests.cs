using ActorQuorum.Compatibility.Tests.Items;

namespace ActorQuorum.Compatibility.Tests;

public sealed class SettingTests
{
    private const string Prefix = "setting ";

    private static readonly HashSet<string> s_offered =
        [.. SettingItems.List(Path.Combine(Repository.Root, "src/ActorQuorum/Configuration/reference.conf"))];

    [Fact]
    public void Released_keys_and_values_are_accepted() =>
        ReleasedItems.AssertNoneIsLost(ReleasedItems.OfKind("setting").Except(s_offered).Where(item => !IsAccepted(item[Prefix.Length..])));

    [Fact]
    public void New_keys_and_values_are_recorded() => ReleasedItems.AssertAreRecorded(s_offered);

    /// <summary>Loads a key or a value that <c>reference.conf</c> no longer names.</summary>
    private static bool IsAccepted(string setting) => setting.Contains('=', StringComparison.Ordinal)
        ? SettingItems.FindProblem(setting) is null
        : SettingItems.FindProblem($"{setting} = null")?.Contains("unknown key", StringComparison.Ordinal) != true;
}
