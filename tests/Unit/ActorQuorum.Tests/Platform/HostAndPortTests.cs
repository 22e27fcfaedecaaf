using ActorQuorum.Platform;

namespace ActorQuorum.Tests.Platform;

public sealed class HostAndPortTests
{
    [Theory]
    [InlineData("127.0.0.1:7101", "127.0.0.1", 7101)]
    [InlineData("node-1.example:1", "node-1.example", 1)]
    [InlineData("[::1]:65535", "::1", 65535)]
    public void An_address_round_trips_through_its_text_form(string text, string host, int port)
    {
        var address = HostAndPort.Parse(text);
        address.ShouldBe(new HostAndPort(host, port));
        address.ToString().ShouldBe(text);
    }

    [Theory]
    [InlineData("")]
    [InlineData("host")]
    [InlineData(":7101")]
    [InlineData("host:")]
    [InlineData("host:65536")]
    [InlineData("host:-1")]
    [InlineData("::1:7101")]
    public void Any_other_text_is_refused_with_an_example(string text) =>
        Should.Throw<ArgumentException>(() => HostAndPort.Parse(text)).Message.ShouldContain("127.0.0.1:7101");
}
