using System.Text;
using ActorQuorum.Platform;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>Encodes the results of the puts in a <see cref="PutBatch"/> as the payload of the batch's single result.</summary>
/// <remarks>
/// Only puts that failed or were duplicates are listed, so the payload is usually empty. Each listed put is a protobuf message in field 1,
/// with the fields 1 (position in the batch), 2 (status code), 3 (revision) and 4 (error text, omitted if it equals the previous one). Each
/// unlisted put created one revision. For example, if a batch of three puts ends at revision 12 and lists only the second put, the first
/// and third created revisions 11 and 12.
/// </remarks>
internal static class PutResults
{
    private const uint LengthWireType = (uint)WireType.Length;

    public static ReadOnlyMemory<byte> Encode(List<(int Position, CommandResult Result)>? explicitResults)
    {
        if (explicitResults is null) return default;
        using var payload = new MemoryStream();
        string? lastError = null;
        foreach (var (position, result) in explicitResults)
        {
            var error = result.Error is null || result.Error == lastError ? [] : Encoding.UTF8.GetBytes(result.Error);
            lastError = result.Error ?? lastError;

            // The tags, the three numbers and the text's length fit into 32 bytes.
            var buffer = new byte[error.Length + 32];
            var fields = new WireWriter(buffer);
            fields.Number(1, position);
            fields.Number(2, result.Code);
            fields.Number(3, result.Revision);
            fields.Bytes(4, error);
            var item = new byte[WireWriter.LengthFieldSize(fields.Position)];
            new WireWriter(item).Bytes(1, buffer.AsSpan(0, fields.Position));
            payload.Write(item);
        }

        return payload.ToArray();
    }

    /// <summary>Returns the result of each put, given the successful result of their batch.</summary>
    public static CommandResult[] Decode(CommandResult batch, int count)
    {
        var results = new CommandResult[count];
        var listed = 0;
        string? lastError = null;
        var reader = new WireReader(batch.Payload.Span);
        for (; reader.Next(); listed++) ReadExplicitResult(reader.Bytes(batch.Payload), results, ref lastError);
        var revision = batch.Revision - (count - listed);
        foreach (ref var result in results.AsSpan()) result ??= new(0, null, ++revision, default);
        return results;
    }

    private static void ReadExplicitResult(ReadOnlyMemory<byte> item, CommandResult[] results, ref string? lastError)
    {
        var position = 0L;
        var code = 0;
        var revision = 0L;
        var reader = new WireReader(item.Span);
        while (reader.Next())
        {
            // A protobuf tag is the field number shifted left by three bits, combined with the wire type, which is zero for a number.
            switch (reader.Tag)
            {
                case 1 << 3: position = reader.Number(); break;
                case 2 << 3: code = (int)reader.Number(); break;
                case 3 << 3: revision = reader.Number(); break;
                case 4 << 3 | LengthWireType: lastError = Encoding.UTF8.GetString(reader.Bytes(item).Span); break;
                default: reader.Skip(); break;
            }
        }

        results[position] = new(code, code == 0 ? null : lastError, revision, default);
    }
}
