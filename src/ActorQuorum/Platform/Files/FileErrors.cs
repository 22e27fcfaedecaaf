namespace ActorQuorum.Platform.Files;

/// <summary>Classifies the exceptions of file operations, for exception filters.</summary>
internal static class FileErrors
{
    extension(Exception error)
    {
        /// <summary>Whether this is an I/O error. That includes denied access, which .NET does not report as an IOException.</summary>
        public bool IsIOError => error is IOException or UnauthorizedAccessException;
    }
}
