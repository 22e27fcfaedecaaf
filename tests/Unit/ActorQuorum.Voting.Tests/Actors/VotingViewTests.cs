using ActorQuorum.Core.Voting;
using ActorQuorum.Voting.Actors;

namespace ActorQuorum.Voting.Tests.Actors;

public sealed class VotingViewTests
{
    private readonly VotingView _view = new(ActorFixture.Self);

    [Fact]
    public void The_status_reflects_every_connection_change()
    {
        SetPeers(new MemberView(ActorFixture.Other, MemberState.Live, true));
        _view.Status.Connected.ShouldBe(["B"]);
        SetPeers(new MemberView(ActorFixture.Other, MemberState.Lost, true));
        _view.Status.Connected.ShouldBeEmpty();
        _view.Status.Lost.ShouldBe(["B"]);
        SetPeers();
        _view.Update(new MemberDispatched(ActorFixture.Other));
        _view.Status.Lost.ShouldBeEmpty();
        _view.Status.Dispatched.ShouldBe(["B"]);
        var restarted = ActorFixture.Other with { Id = new(9), Port = 99, BirthMs = 9 };
        SetPeers(new MemberView(restarted, MemberState.Live, true));
        _view.Update(new MemberReturned(restarted, 2));
        _view.Status.Dispatched.ShouldBeEmpty();
        _view.Status.Connected.ShouldBe(["B"]);
    }

    [Fact]
    public void A_stopped_node_never_reports_a_role_again()
    {
        _view.Close();
        _view.Update(new ElectionSnapshot(Core.Voting.VotingRole.Master, ActorFixture.Self, default, []));
        _view.Status.Role.ShouldBe(VotingRole.None);
    }

    [Fact]
    public async Task A_listener_that_falls_too_far_behind_gets_an_error()
    {
        var listener = _view.Listen();
        for (var i = 0; i < 5000; i++) _view.PublishRoleChange(new(default, Core.Voting.VotingRole.Slave, ActorFixture.Other, default, ""));
        await Should.ThrowAsync<InvalidOperationException>(async () =>
        {
            await foreach (var change in listener.Reader.ReadAllAsync()) change.ShouldNotBeNull();
        });
    }

    private void SetPeers(params MemberView[] others) => _view.Update(new ElectionSnapshot(default, null, default, [.. others]));
}
