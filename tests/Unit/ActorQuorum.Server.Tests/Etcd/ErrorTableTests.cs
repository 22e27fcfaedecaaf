using ActorQuorum.Etcd;
using ActorQuorum.Server.Etcd.Wire.V3Lock;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Etcd;

[Trait("Row", "RN-4")]
public sealed class ErrorTableTests
{
    public static TheoryData<QuorumError, int, string> Table => new()
    {
        { QuorumError.NoLeader, 14, "etcdserver: no leader" },
        { QuorumError.TimedOut, 14, "etcdserver: request timed out" },
        { QuorumError.OutcomeUnknown, 14, "etcdserver: request timed out, possibly due to previous leader failure" },
        { QuorumError.Overloaded, 8, "etcdserver: too many requests" },
        { QuorumError.TooLarge, 3, "etcdserver: request is too large" },
        { QuorumError.NoSpace, 8, "etcdserver: mvcc: database space exceeded" },
        { QuorumError.Stopped, 14, "etcdserver: server stopped" },
        { QuorumError.LeaderUnreachable, 14, "etcdserver: no leader" },
        { QuorumError.NotAMember, 14, "actorquorum: this node is not part of a cluster" },
        { QuorumError.ChangeInProgress, 9, "actorquorum: another membership change is in progress" },
        { QuorumError.AlreadyAMember, 9, "etcdserver: Peer URLs already exists" },
        { QuorumError.NoSuchMember, 5, "etcdserver: member not found" },
        { QuorumError.NotALearner, 9, "etcdserver: can only promote a learner member" },
        { QuorumError.LearnerBehind, 9, "etcdserver: can only promote a learner member which is in sync with leader" },
        { QuorumError.TooFewVoters, 9, "etcdserver: re-configuration failed due to not enough started members" },
        { QuorumError.TooManyMembers, 9, "actorquorum: the cluster already has the maximum number of members" },
        { QuorumError.UnknownProcessor, 12, "actorquorum: there is no processor with this name" },
        { QuorumError.ProcessorFailed, 10, "actorquorum: the processor failed, and its changes were discarded" },
        { QuorumError.Refused, 3, "actorquorum: the request was rejected" },
        { QuorumError.UpgradeNeeded, 9, "actorquorum: the request needs a higher feature level; upgrade all members" },
    };

    [Theory]
    [MemberData(nameof(Table))]
    public async Task Each_error_has_etcds_code_and_text(QuorumError error, int code, string text)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.Failure = new QuorumException(error, "for the log");
        var request = new PutRequest { Key = ByteString.CopyFromUtf8("k") };
        foreach (var path in new[] { ServerFixture.Put, ServerFixture.Range, ServerFixture.DeleteRange })
        {
            var reply = await fixture.Client.CallAsync(path, new RangeRequest { Key = request.Key });
            (reply.Code, reply.Message).ShouldBe((code, text));
        }
    }

    [Fact]
    public void All_errors_are_tested() =>
        Table.Select(row => (QuorumError)((object[])row)[0]).ShouldBe(Enum.GetValues<QuorumError>(), ignoreOrder: true);

    [Fact]
    public async Task Locks_and_elections_return_the_error_message_from_the_store()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var reply = await fixture.Client.CallAsync(
            "/v3lockpb.Lock/Lock", new LockRequest { Name = ByteString.CopyFromUtf8("a"), Lease = 77 });
        (reply.Code, reply.Message).ShouldBe((2, "etcdserver: requested lease not found"));
    }

    [Fact]
    public async Task Details_of_an_internal_error_are_hidden_from_the_client()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.Failure = new InvalidOperationException("a secret");
        var reply = await fixture.Client.CallAsync(ServerFixture.Range, new RangeRequest { Key = ByteString.CopyFromUtf8("k") });
        (reply.Code, reply.Message).ShouldBe((13, "actorquorum: internal error; see the server log for details"));
    }
}
