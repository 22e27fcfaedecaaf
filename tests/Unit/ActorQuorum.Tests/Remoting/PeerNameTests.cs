using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Tests.Remoting;

/// <summary>A node's name appears in every log line, so it must not allow log lines to be spoofed.</summary>
[Trait("Row", "QC-10")]
public sealed class PeerNameTests
{
    [Theory]
    [InlineData("a\nb")]
    [InlineData("a\u0085b")]
    [InlineData("a\u2028b")]
    [InlineData("a\u2029b")]
    [InlineData("a\u202eb")]
    [InlineData("a\u2066b")]
    [InlineData("a\u200bb")]
    [InlineData("\ufeffa")]
    [InlineData("a\u00adb")]
    [InlineData("a\udb40\udc41")]
    public void A_name_with_invisible_characters_is_refused_and_sanitized_for_display(string name)
    {
        PeerContact.ValidateName(name)!.ShouldContain("invisible");
        PeerContact.Validate(new VotingMember(new(1), name, "", 8080, 1)).ShouldNotBeNull();
        PeerMessageValidator.Sanitize(name).ShouldContain('?');
        PeerContact.ValidateName(PeerMessageValidator.Sanitize(name)).ShouldBeNull();
    }

    [Theory]
    [InlineData("\u0646\u0627\u0645\u0647\u200c\u0647\u0627")]
    [InlineData("\u0d28\u0d4d\u200d")]
    [InlineData("\ud83d\udc69\u200d\ud83d\udcbb")]
    [InlineData("node 1")]
    public void A_name_in_any_script_is_accepted_and_shown_unchanged(string name)
    {
        PeerContact.ValidateName(name).ShouldBeNull();
        PeerMessageValidator.Sanitize(name).ShouldBe(name);
    }
}
