using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth.Stored;
using Google.Protobuf;

namespace ActorQuorum.Compatibility.Tests;

/// <summary>A released level never changes. Otherwise an older member would get a command that it does not know.</summary>
public sealed class FeatureLevelTests
{
    private static readonly (int Level, string Item)[] s_offered =
    [
        .. CommandSet.Current.Levels.Select(pair => Item(pair.Value, $"command {(int)pair.Key}")),
        .. Enum.GetValues<AuthChange.Types.Kind>().Where(kind => kind != AuthChange.Types.Kind.Unknown).Select(kind => Item(
            CommandSet.Current.GetLevel(CommandKind.Auth, new AuthChange { Kind = kind }.ToByteArray()), $"auth change {(int)kind}")),
    ];

    [Fact]
    public void Released_levels_keep_their_content() =>
        ReleasedItems.AssertNoneIsLost(ReleasedItems.OfKind("level").Except(s_offered.Select(offered => offered.Item)));

    [Fact]
    public void New_commands_have_a_new_level_and_are_recorded()
    {
        var released = s_offered.Where(offered => ReleasedItems.All.Contains(offered.Item)).Max(offered => offered.Level);
        ReleasedItems.AssertEmpty(
            s_offered.Where(offered => offered.Level <= released).Select(offered => offered.Item).Except(ReleasedItems.All),
            $"Level {released} is released, and its members do not know these commands. Add a level (docs/internals/state-machine.md).");
        ReleasedItems.AssertAreRecorded(s_offered.Select(offered => offered.Item));
    }

    private static (int, string) Item(int level, string what) => (level, $"level {level} has {what}");
}
