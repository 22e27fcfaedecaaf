using ActorQuorum.Etcd;
using ActorQuorum.Server.Tests.Http;
using Google.Protobuf;
using Member = ActorQuorum.Etcd.Member;

namespace ActorQuorum.Server.Tests.Etcd;

/// <summary>The status codes and messages match etcd 3.4.23.</summary>
[Trait("Row", "CO-3")]
public sealed class MemberChangeTests
{
    private const string Add = "/etcdserverpb.Cluster/MemberAdd";
    private const string Remove = "/etcdserverpb.Cluster/MemberRemove";
    private const string Update = "/etcdserverpb.Cluster/MemberUpdate";
    private const string Promote = "/etcdserverpb.Cluster/MemberPromote";
    private const string BadUrls = "etcdserver: given member URLs are invalid";

    [Fact]
    public async Task A_member_is_added_by_its_URL_promoted_updated_and_removed()
    {
        await using var fixture = await ServerFixture.OpenAsync();

        var added = await CallAsync(
            fixture, Add, new MemberAddRequest { PeerURLs = { "http://127.0.0.1:7103" }, IsLearner = true }, MemberAddResponse.Parser);
        added.Member.ShouldBe(new Member { ID = 0xC3, PeerURLs = { "http://127.0.0.1:7103" }, IsLearner = true });
        added.Members.Count.ShouldBe(3);
        (added.Header.ClusterId, added.Header.MemberId, added.Header.RaftTerm).ShouldBe((0xFEDC_BA98_7654_3210UL, 0xA1UL, 7UL));

        var promoted = await CallAsync(fixture, Promote, new MemberPromoteRequest { ID = 0xC3 }, MemberPromoteResponse.Parser);
        promoted.Members.Single(member => member.ID == 0xC3).IsLearner.ShouldBeFalse();

        var moved = await CallAsync(
            fixture, Update, new MemberUpdateRequest { ID = 0xC3, PeerURLs = { "http://127.0.0.1:7999" } }, MemberUpdateResponse.Parser);
        moved.Members.Single(member => member.ID == 0xC3).PeerURLs.ShouldBe(["http://127.0.0.1:7999"]);

        var removed = await CallAsync(fixture, Remove, new MemberRemoveRequest { ID = 0xC3 }, MemberRemoveResponse.Parser);
        removed.Members.Select(member => member.ID).ShouldBe([0xA1UL, 0xB2UL]);
    }

    [Fact]
    public async Task One_request_can_add_several_members_with_client_addresses()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var request = new MemberAddRequest
        {
            Name = "n3", PeerURLs = { "http://127.0.0.1:7103" }, ClientURL = "http://127.0.0.1:2393",
            Others = { new AddedMember { Name = "n4", PeerURL = "http://127.0.0.1:7104", ClientURL = "http://127.0.0.1:2394" } },
        };
        await CallAsync(fixture, Add, request, MemberAddResponse.Parser);
        fixture.Node.Members[2..].Select(member => (member.Name, member.PeerAddress, member.ClientAddress))
            .ShouldBe([("n3", "127.0.0.1:7103", "127.0.0.1:2393"), ("n4", "127.0.0.1:7104", "127.0.0.1:2394")]);

        await CallAsync(fixture, Remove, new MemberRemoveRequest { ID = 0xC3, Others = { 0xC4, 0xC4 } }, MemberRemoveResponse.Parser);
        fixture.Node.Members.Count.ShouldBe(2);
    }

    public static TheoryData<string> BadAddresses =>
    [
        "", "127.0.0.1:1", "http://127.0.0.1", "http://127.0.0.1:1/x", "https://127.0.0.1:1/x", "ftp://127.0.0.1:1", "http://:1",
        "http://127.0.0.1:70000",
    ];

    [Theory]
    [MemberData(nameof(BadAddresses))]
    public async Task An_invalid_URL_gets_the_same_error_as_in_etcd(string url)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await ShouldBeRefusedAsync(fixture, Add, new MemberAddRequest { PeerURLs = { url } }, 3, BadUrls);
        await ShouldBeRefusedAsync(fixture, Update, new MemberUpdateRequest { ID = 0xB2, PeerURLs = { url } }, 3, BadUrls);
        fixture.Node.Requests.ShouldBe(0);
    }

    [Fact]
    public async Task Invalid_names_and_a_wrong_number_of_addresses_are_refused()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await ShouldBeRefusedAsync(fixture, Add, new MemberAddRequest(), 3, BadUrls);
        await ShouldBeRefusedAsync(fixture, Add, new MemberAddRequest { PeerURLs = { "http://a:1", "http://b:1" } }, 3, BadUrls);
        await ShouldBeRefusedAsync(fixture, Add, new MemberAddRequest { Name = "no name", PeerURLs = { "http://a:1" } }, 3, BadUrls);
        await ShouldBeRefusedAsync(
            fixture, Add, new MemberAddRequest { Name = "n3", PeerURLs = { "http://a:1" }, Others = { new AddedMember { Name = "n4" } } },
            3, BadUrls);
        await ShouldBeRefusedAsync(fixture, Update, new MemberUpdateRequest { ID = 0xB2 }, 3, BadUrls);
        fixture.Node.Requests.ShouldBe(0);
    }

    [Theory]
    [InlineData(QuorumError.AlreadyAMember, 9, "etcdserver: Peer URLs already exists", 400)]
    [InlineData(QuorumError.NoSuchMember, 5, "etcdserver: member not found", 404)]
    [InlineData(QuorumError.NotALearner, 9, "etcdserver: can only promote a learner member", 400)]
    [InlineData(QuorumError.LearnerBehind, 9, "etcdserver: can only promote a learner member which is in sync with leader", 400)]
    [InlineData(QuorumError.TooFewVoters, 9, "etcdserver: re-configuration failed due to not enough started members", 400)]
    [InlineData(QuorumError.ChangeInProgress, 9, "actorquorum: another membership change is in progress", 400)]
    public async Task A_refused_change_has_the_same_code_and_message_as_in_etcd(QuorumError error, int code, string text, int httpStatus)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.Failure = new QuorumException(error, "for the log");
        await ShouldBeRefusedAsync(fixture, Add, new MemberAddRequest { PeerURLs = { "http://127.0.0.1:7103" } }, code, text);
        await ShouldBeRefusedAsync(fixture, Promote, new MemberPromoteRequest { ID = 1 }, code, text);
        await ShouldBeRefusedAsync(fixture, Remove, new MemberRemoveRequest { ID = 1 }, code, text);
        await ShouldBeRefusedAsync(fixture, Update, new MemberUpdateRequest { ID = 1, PeerURLs = { "http://127.0.0.1:7103" } }, code, text);

        using var http = new HttpClient();
        using var body = new StringContent("{\"ID\":\"1\"}");
        using var reply = await http.PostAsync(new Uri($"http://{fixture.Server.Address}/v3/cluster/member/remove"), body);
        ((int)reply.StatusCode).ShouldBe(httpStatus);
        (await reply.Content.ReadAsStringAsync()).ShouldBe($"{{\"error\":\"{text}\",\"message\":\"{text}\",\"code\":{code}}}");
    }

    [Fact]
    public async Task The_gateway_adds_and_lists_members()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new JsonClient(fixture.Server.Address);
        var reply = await client.PostAsync("/v3/cluster/member/add", """{"peerURLs":["http://127.0.0.1:7103"],"isLearner":true}""");
        reply.Body.ShouldContain("\"member\":{\"ID\":\"195\",\"peerURLs\":[\"http://127.0.0.1:7103\"],\"isLearner\":true}");
    }

    private static async Task<T> CallAsync<T>(ServerFixture fixture, string method, IMessage request, MessageParser<T> parser)
        where T : IMessage<T> => (await fixture.Client.CallAsync(method, request)).Read(parser);

    private static async Task ShouldBeRefusedAsync(ServerFixture fixture, string method, IMessage request, int code, string text)
    {
        var reply = await fixture.Client.CallAsync(method, request);
        (reply.Code, reply.Message).ShouldBe((code, text));
    }
}
