namespace ActorQuorum.Platform.Files;

/// <summary>
/// The base class for read-only <see cref="IFile"/> implementations, whose content is computed or comes from another file. All writes
/// throw.
/// </summary>
internal abstract class ReadOnlyFile : IFile
{
    public abstract long Length { get; }

    public abstract int Read(long offset, Span<byte> into);

    public abstract void Dispose();

    public void Append(ReadOnlySpan<byte> bytes) => throw new NotSupportedException();

    public void Flush() => throw new NotSupportedException();
}
