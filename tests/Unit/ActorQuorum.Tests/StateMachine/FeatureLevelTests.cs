using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Snapshots;

namespace ActorQuorum.Tests.StateMachine;

public sealed class FeatureLevelTests
{
    private readonly KeyValueStore _store = new();

    public static TheoryData<byte[], string> UnknownCommands => new()
    {
        { [1, 77, 1, 2], "is an unknown command (format 1, kind 77)" },
        { [9, (byte)CommandKind.Put], "is an unknown command (format 9, kind 1)" },
        { [1, (byte)CommandKind.Range], "is an unknown command (format 1, kind 3)" },
        { Command.Encode(CommandKind.Auth, new AuthChange { Kind = (AuthChange.Types.Kind)99 }).ToArray(), "(format 1, kind 10)" },
        { [], "is not a command" },
    };

    [Theory]
    [MemberData(nameof(UnknownCommands))]
    public void An_unknown_command_stops_the_node(byte[] command, string problem)
    {
        _store.RaiseLevel(1, FeatureLevel.Current);
        var message = Should.Throw<ReleaseTooOldException>(() => _store.Apply(7, command)).Message;
        message.ShouldStartWith("entry 7 of the log ");
        message.ShouldContain($"{problem}, but this release of ActorQuorum supports only feature level {FeatureLevel.Current}");
    }

    [Theory]
    [MemberData(nameof(UnknownCommands))]
    public void An_unknown_command_in_a_log_without_levels_has_no_effect(byte[] command, string problem) =>
        _store.Apply(7, command).ShouldBe(Rejection.UnknownCommand.At(1), problem);

    [Theory]
    [MemberData(nameof(UnknownCommands))]
    public async Task A_program_cannot_stop_its_cluster_with_an_unknown_command(byte[] command, string problem)
    {
        await using var node = await QuorumNode.StartLocalAsync();
        await Eventually.ShouldBeAsync(() => node.Status.FeatureLevel == FeatureLevel.Current, "the level rises");
        (await node.ProposeAsync(command)).Error.ShouldBe(Rejection.UnknownCommand.Error, problem);
        (await node.Store.PutAsync("k", "v")).ShouldBe(2);
    }

    [Fact]
    public void A_level_above_this_release_stops_the_node() =>
        Should.Throw<ReleaseTooOldException>(() => _store.RaiseLevel(7, FeatureLevel.Current + 1)).Message
            .ShouldStartWith($"entry 7 of the log raises the cluster's feature level to {FeatureLevel.Current + 1}, but");

    [Fact]
    public void The_level_never_falls_and_does_not_change_the_revision()
    {
        _store.RaiseLevel(1, 2);
        _store.RaiseLevel(2, 1);
        (_store.Level, _store.Revision).ShouldBe((2, 1));
    }

    [Theory]
    [InlineData(FeatureLevel.Initial)]
    [InlineData(FeatureLevel.Current)]
    public void A_snapshot_has_the_current_format_and_restores_the_level(int level)
    {
        _store.RaiseLevel(1, level);
        var bytes = StateStream.Of(_store).Bytes;
        bytes[0].ShouldBe(StateHeader.FormatWithLeaseTimes);

        var restored = StoreHelpers.Restore(new StateStream(bytes));
        restored.Level.ShouldBe(level);
    }

    [Fact]
    public void A_snapshot_of_a_higher_level_is_refused_as_newer()
    {
        var newer = new KeyValueStore { Commands = CommandSet.Current with { SupportedLevel = FeatureLevel.Current + 1 } };
        newer.RaiseLevel(1, FeatureLevel.Current + 1);
        Should.Throw<NewerFormatException>(() => _store.BeginRestore().Read(new StateStream(StateStream.Of(newer).Bytes))).Message
            .ShouldContain($"the state has feature level {FeatureLevel.Current + 1}");
    }
}
