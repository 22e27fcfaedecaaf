using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Tests.Voting;

public sealed class VotingOptionsTests
{
    [Fact]
    public void Settings_that_allow_two_simultaneous_masters_are_refused()
    {
        var options = new VotingOptions { Self = Member("A", "x", 1) };
        options.DriftBound.ShouldBe(0.23, 0.01);
        Should.Throw<ArgumentException>(() => (options with { LostAfter = TimeSpan.FromMilliseconds(550) }).Validate())
            .Message.ShouldContain("two masters could act at the same time");
        Should.Throw<ArgumentException>(() => (options with { Heartbeat = TimeSpan.FromMilliseconds(300) }).Validate());
    }

    private static VotingMember Member(string name, string host, int port) => new(new MemberId((ulong)port), name, host, port, 1000);
}
