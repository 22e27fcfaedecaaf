using ActorQuorum.Platform.Files;

namespace ActorQuorum.Tests.Platform;

public sealed class Crc32CTests
{
    [Fact]
    public void The_checksum_has_the_standard_check_value() => Crc32C.Append(0, "123456789"u8).ShouldBe(0xE3069283u);

    [Fact]
    public void The_checksum_of_zeros_matches_RFC_3720() => Crc32C.Append(0, new byte[32]).ShouldBe(0x8A9136AAu);

    [Fact]
    public void A_checksum_can_be_calculated_in_two_parts()
    {
        byte[] bytes = [.. Enumerable.Range(0, 100).Select(i => (byte)(i * 7))];

        for (int cut = 0; cut <= bytes.Length; cut++)
            Crc32C.Append(Crc32C.Append(0, bytes.AsSpan(0, cut)), bytes.AsSpan(cut)).ShouldBe(Crc32C.Append(0, bytes));
    }
}
